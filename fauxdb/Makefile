# "make help" lists the targets.

SHELL := /bin/bash
MVN ?= mvn
ifndef PG_CONFIG
PG_CONFIG := $(shell ../scripts/find_pg_config)
endif
JAVA_HOME := $(shell ../scripts/find_java_home)
export JAVA_HOME PG_CONFIG
MAVEN := $(MVN) --batch-mode --no-transfer-progress -Dstyle.color=never

.PHONY: all check long suites bench clean help

all: target/fauxdb.jar ## build FauxDB (default)

target/fauxdb.jar: pom.xml $(shell find java -type f)
	@rm -rf target/lib
	@$(MAVEN) -q -Dmaven.test.skip=true package
	@touch $@

check: all ## run the tests (TEST=Name)
	@$(MAVEN) test $(if $(TEST),-Dtest='$(TEST)' -Dtest.excludedGroups=)

long: all ## run the long tests
	@$(MAVEN) test -Dtest.groups=long -Dtest.excludedGroups=

suites: all ## run a third-party test suite (SUITE=pymongo, mongoose or java)
	@tests/suites/run $(SUITE)

bench: all ## compare the speed with plain SQL; no other load may run
	@$(MAVEN) test -Dtest.groups=bench -Dtest.excludedGroups=

clean: ## delete all build results
	rm -rf target

help: ## show this help
	@awk -F '## ' '/^[a-z-]+:.*## / { sub(/:.*/, "", $$1); printf "  %-10s%s\n", $$1, $$2 }' Makefile
