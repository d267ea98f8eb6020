"""Runs the tests of pymongo in the current directory, and writes the results for the script "run"."""

import collections.abc
import os
import signal
import sys
import traceback
import unittest

TIME_LIMIT_SECONDS = 120


def write(*fields):
    with open(os.environ["SUITE_RESULTS"], "a", encoding="utf-8", errors="replace") as results:
        print("\t".join(" ".join(field.split())[:1000] for field in fields), file=results)


def time_out(_signal, _frame):
    raise AssertionError(f"the test took more than {TIME_LIMIT_SECONDS} seconds")


class Result(unittest.TextTestResult):
    """Writes one line for each test, even if both the test and its cleanup fail."""

    last_failed = None

    def startTest(self, test):
        super().startTest(test)
        signal.alarm(TIME_LIMIT_SECONDS)

    def stopTest(self, test):
        signal.alarm(0)
        super().stopTest(test)

    def addSuccess(self, test):
        write("passed", test.id())

    def addSkip(self, test, reason):
        write("skipped", test.id(), reason)

    def addError(self, test, err):
        super().addError(test, err)
        if test is not self.last_failed:
            write("failed", test.id(), "".join(traceback.format_exception_only(err[1])))
        self.last_failed = test

    addFailure = addError


# The tests use these names, which Python has removed in version 3.10.
collections.Mapping = collections.abc.Mapping
collections.Sequence = collections.abc.Sequence

sys.path.insert(0, os.getcwd())
import test as package  # noqa: E402

signal.signal(signal.SIGALRM, time_out)
package.setup()
loader = unittest.defaultTestLoader
suite = loader.loadTestsFromNames(sys.argv[1:]) if sys.argv[1:] else loader.discover("test", top_level_dir=".")
unittest.TextTestRunner(resultclass=Result).run(suite)
write("finished")
# Threads of failed tests must not keep the process alive.
os._exit(0)
