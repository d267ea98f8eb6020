// A reporter for Mocha that writes the results for the script "run".
'use strict';

const fs = require('fs');

function write(...fields) {
  fs.appendFileSync(process.env.SUITE_RESULTS,
    fields.map(field => field.replace(/\s+/g, ' ').trim().slice(0, 1000)).join('\t') + '\n');
}

module.exports = function Reporter(runner) {
  // A test can fail several times, also after it has passed. It counts once, as failed.
  const errors = new Map();
  runner.on('fail', (test, error) => errors.has(test) || errors.set(test, String(error.stack)));
  runner.on('end', () => {
    errors.forEach((message, test) => write('failed', test.fullTitle(), message));
    runner.suite.eachTest(test => {
      if (!errors.has(test)) {
        // The tests after a hook that failed have no state.
        write(...test.isPassed()
          ? ['passed', test.fullTitle()]
          : [test.isPending() ? 'skipped' : 'failed', test.fullTitle(), 'did not run']);
      }
    });
    write('finished');
  });
};
