// Inserts numbers with node-postgres while the file "write" exists, and prints each one after its commit.
// An error is one line on the standard error output. The program then connects again.
const { existsSync } = require('fs');
const { setTimeout } = require('timers/promises');
const { Client } = require('pg');

const name = process.argv[2] === 'prepared' ? 'insert' : undefined;
let number = 0;

async function write(client) {
  // the next query fails, too
  client.on('error', () => {});
  await client.connect();
  while (existsSync('write')) {
    await client.query('BEGIN');
    await client.query({ name, text: "INSERT INTO written VALUES ('node', $1)", values: [++number] });
    await client.query('COMMIT');
    console.log(number);
    await setTimeout(20);
  }
}

async function main() {
  while (existsSync('write')) {
    const client = new Client();
    await write(client).catch(error => console.error(error.message));
    await client.end();
    await setTimeout(100);
  }
}

main();
