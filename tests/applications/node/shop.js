// Runs the command in the first argument. The test writes the clients from the guide to clients.js.
import { setTimeout as sleep } from 'node:timers/promises';
import { boss, pool, sql } from './clients.js';

async function write(transaction) {
  for (let number = 1; ; number++) {
    await transaction(number).then(() => console.log(number), console.error);
    await sleep(100);
  }
}

const commands = {
  async migrate() {
    await pool.query('CREATE TABLE pg_item (number int PRIMARY KEY)');
    await pool.query('CREATE TABLE boss_item (number int PRIMARY KEY)');
    await sql`CREATE TABLE postgres_item (number int PRIMARY KEY)`;
    await Promise.all([pool.end(), sql.end()]);
  },

  pg: () => write(async number => {
    const client = await pool.connect();
    try {
      await client.query('BEGIN');
      await client.query('INSERT INTO pg_item (number) VALUES ($1) RETURNING *', [number]);
      await sleep(300);
      await client.query('COMMIT');
      client.release();
    } catch (error) {
      client.release(error);
      throw error;
    }
  }),

  postgres: () => write(number => sql.begin(async transaction => {
    await transaction`INSERT INTO postgres_item (number) VALUES (${number}) RETURNING *`;
    await sleep(300);
  })),

  // A number is acknowledged when its job is queued. Its row exists when the job has run.
  async boss() {
    await boss.start();
    // A crash can interrupt a job. By default, it would be repeated after 15 minutes.
    await boss.createQueue('items', { retryLimit: 10, expireInSeconds: 30 });
    await boss.work('items', { batchSize: 50 }, jobs => pool.query(
      'INSERT INTO boss_item (number) SELECT unnest($1::int[]) ON CONFLICT DO NOTHING',
      [jobs.map(job => job.data.number)]));
    setInterval(() => boss.supervise().catch(console.error), 5000);
    await write(number => boss.send('items', { number }));
  },
};

await commands[process.argv[2]]();
