// Two tests of mongoose need $where. When they fail, they leave a time limit of 10 ms for all later queries.
'use strict';

exports.mochaHooks = {
  afterEach() {
    const mongoose = require(process.cwd());
    if (this.currentTest.title.includes('maxTimeMS')) {
      [mongoose, ...mongoose.connections].forEach(owner => delete owner.options?.maxTimeMS);
    }
  }
};
