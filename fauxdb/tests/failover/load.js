// The load of FailoverTest with mongoose; see Load.java. Arguments: URI, resume token, names of workers.
const assert = require('node:assert');
const { existsSync } = require('fs');
const mongoose = require('mongoose');

const Order = mongoose.model('Order', new mongoose.Schema({ _id: String, worker: String, last: Boolean }));
const Payment = mongoose.model('Payment', new mongoose.Schema({ _id: String, worker: String }));
const Counter = mongoose.model('Counter',
  new mongoose.Schema({ _id: String, orders: Number, tickets: Number, paid: Number }));

const ALL_WORKERS = 6;
let stopping = false;
process.stdin.on('end', () => { stopping = true; }).resume();

async function play(worker, number) {
  const order = { _id: `${worker}-${number}`, worker };
  let longest = 0;
  for (const operation of [
    () => Order.create(order),
    () => Counter.updateOne({ _id: 'all' }, { $inc: { orders: 1 } }),
    async () => assert.equal(
      (await Counter.findOneAndUpdate({ _id: worker }, { $inc: { tickets: 1 } })).tickets, number - 1),
    async () => assert.equal((await Order.findById(order._id)).worker, worker),
    () => mongoose.connection.transaction(async session => {
      await Payment.create([order], { session });
      await Counter.updateOne({ _id: worker }, { $inc: { paid: 1 } }, { session });
    }),
  ]) {
    const start = performance.now();
    await operation();
    longest = Math.max(longest, performance.now() - start);
  }
  console.log(`round ${worker} ${number} ${Math.round(longest)}`);
}

async function work(worker) {
  try {
    let number = 1;
    while (!stopping) {
      await play(worker, number++);
      if (existsSync('target/slow-load')) await new Promise(resolve => setTimeout(resolve, 1000));
    }
    await Order.create({ _id: `${worker}-${number}`, last: true });
  } catch (error) {
    console.log(`error ${worker} ${error}`);
  }
}

function watch(token) {
  const stream = Order.watch([], { resumeAfter: { _data: token } });
  let finished = 0;
  return new Promise(resolve => stream
    .on('error', error => console.log(`error in the stream of node ${error}`))
    .on('change', ({ fullDocument }) => {
      console.log(`event node ${fullDocument._id}`);
      if (fullDocument.last && ++finished === ALL_WORKERS) resolve(stream.close());
    }));
}

// As in docs/failover.md: if the process of FauxDB fails, the driver retries just the first broken connection.
async function connectWithWorkaround(uri) {
  await mongoose.connect(uri, { monitorCommands: true });
  mongoose.connection.getClient().on('commandFailed', ({ commandName, failure }) => {
    if (failure instanceof mongoose.mongo.MongoNetworkError) {
      failure.addErrorLabel('RetryableWriteError');
      if (commandName !== 'commitTransaction') failure.addErrorLabel('TransientTransactionError');
    }
  });
}

async function main(uri, token, ...workers) {
  await (process.env.WORKAROUND === 'true' ? connectWithWorkaround(uri) : mongoose.connect(uri));
  await Promise.all([watch(token), ...workers.map(work)]);
  await mongoose.disconnect();
}

main(...process.argv.slice(2));
