// Inserts numbers with node-postgres until the file "stop" exists, and prints each one after its commit. The first error ends it.
const { existsSync } = require('fs');
const { setTimeout } = require('timers/promises');
const { Client } = require('pg');

async function write() {
  const client = new Client();
  const name = process.argv[2] === 'prepared' ? 'insert' : undefined;
  await client.connect();
  let number = 0;
  do {
    await client.query('BEGIN');
    await client.query({ name, text: "INSERT INTO written VALUES ('node', $1)", values: [++number] });
    await client.query('COMMIT');
    console.log(number);
    await setTimeout(20);
  } while (!existsSync('stop'));
  await client.end();
}

write();
