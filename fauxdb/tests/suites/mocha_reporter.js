// A reporter for Mocha that writes the results for the script "run".
'use strict';

const fs = require('fs');

function write(...fields) {
  fs.appendFileSync(process.env.SUITE_RESULTS, fields.map(field => field.replace(/\s+/g, ' ').trim().slice(0, 1000)).join('\t') + '\n');
}

module.exports = function Reporter(runner) {
  const reported = new Set();
  const report = (result, test, message = '') => {
    reported.add(test);
    write(result, test.fullTitle(), message);
  };
  runner.on('pass', test => report('passed', test));
  runner.on('pending', test => report('skipped', test));
  runner.on('fail', (test, error) => report('failed', test, String(error.stack)));
  runner.on('end', () => {
    // Mocha says nothing about the tests after a hook that failed.
    runner.suite.eachTest(test => reported.has(test) || report(test.isPending() ? 'skipped' : 'failed', test, 'did not run'));
    write('finished');
  });
};
