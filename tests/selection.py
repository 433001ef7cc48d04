"""Which Python tests run by default, and which of them CI may skip.

Without ``-m`` or the name of a file, pytest runs the main tests, as ``./dev test`` does. With
``DYNAKV_REQUIRE_TOOLS=1``, a skip is a failure unless its reason begins with "not permitted", which
no installation could change. In a build without RocksDB, a test that needs it is skipped.
"""

import os

import dynakv
import pytest

MAIN_TESTS = "not slow and not thorough and not extended"


def configure(config):
    has_markers = config.option.markexpr or "-m" in config.invocation_params.args
    names_file = any(argument.partition("::")[0].endswith(".py") for argument in config.args)
    if not has_markers and not names_file:
        config.option.markexpr = MAIN_TESTS
    if os.environ.get("DYNAKV_REQUIRE_TOOLS"):
        config.pluginmanager.register(SkipsFail())
    if not dynakv._core.has_rocksdb:
        config.pluginmanager.register(UnsupportedSkips())


class UnsupportedSkips:
    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_setup(self, item):
        if os.name != "posix" and item.get_closest_marker("posix"):
            pytest.skip("it needs signals, forks or a POSIX shell")
        if item.get_closest_marker("durable"):
            pytest.skip("it needs RocksDB")
        try:
            return (yield)
        except dynakv.UnsupportedError as error:
            pytest.skip(error.message.partition(";")[0])

    pytest_runtest_call = pytest_runtest_setup


class SkipsFail:
    @pytest.hookimpl(wrapper=True)
    def pytest_make_collect_report(self):
        return as_failure((yield))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self):
        return as_failure((yield))


def as_failure(report):
    if report.skipped and isinstance(report.longrepr, tuple):  # an expected failure has no tuple
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not reason.startswith("not permitted"):
            report.outcome, report.longrepr = "failed", f"a required tool is missing: {reason}"
    return report
