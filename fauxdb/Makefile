# "make help" lists the targets.

SHELL := /bin/bash
MVN ?= ../scripts/maven
ifndef PG_CONFIG
PG_CONFIG := $(shell ../scripts/find_pg_config)
endif
JAVA_HOME := $(shell ../scripts/find_java_home)
export JAVA_HOME PG_CONFIG
MAVEN := $(MVN) --batch-mode --no-transfer-progress -Dstyle.color=never -Drevision=$(shell cat ../VERSION)

prefix ?= /usr/local
sharedir := $(DESTDIR)$(prefix)/share/fauxdb

.PHONY: all check long suites bench install uninstall deb demo clean help

all: target/fauxdb.jar ## build FauxDB (default)

# FauxDB replaces this class of pgjdbc. If it changes, carry the change over to java/$(REPLACED).java, and then update
# the checksum.
REPLACED := org/postgresql/core/v3/ScramAuthenticator
REPLACED_SHA256 := 9b777c82b607e778f4e24d066a5dacb852597d4185c6b83620d14e9becfc0e2c

.DELETE_ON_ERROR:
target/fauxdb.jar: Makefile pom.xml ../VERSION ../packaging/downloads.sha256 $(shell find java -type f)
	@echo "building FauxDB"
	@rm -rf target/lib
	@$(MAVEN) -q -Dmaven.test.skip=true package
	@../scripts/check_downloads target/lib/*.jar
	@cd target/lib && $(JAVA_HOME)/bin/jar xf jna-*.jar com/sun/jna/linux-x86-64 com/sun/jna/linux-aarch64
	@cd target && $(JAVA_HOME)/bin/jar xf lib/postgresql-*.jar $(REPLACED).class
	@sha256sum --check --status <<<'$(REPLACED_SHA256) target/$(REPLACED).class' || { \
		echo 'make: pgjdbc has changed $(REPLACED); see fauxdb/Makefile' >&2; exit 1; }
	@touch $@

# Java's optimizing compiler would take most of the CPU time of these short tests.
check: export FAUXDB_JAVA_OPTIONS ?= -XX:TieredStopAtLevel=1
check: all ## run the tests (TEST=Name)
	@$(MAVEN) test -Dtest.options='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' \
		$(if $(TEST),-Dtest='$(TEST)' -Dtest.excludedGroups=)

long: all ## run the long tests
	@$(MAVEN) test -Dtest.groups=long -Dtest.excludedGroups=

suites: all ## run a third-party test suite (SUITE=pymongo, mongoose or java)
	@tests/suites/run $(SUITE)

bench: all ## compare the speed with MongoDB; no other load may run
	@$(MAVEN) test -Dtest.groups=bench -Dtest.excludedGroups=

install: all ## install the command fauxdb (prefix=/usr/local, DESTDIR=DIR)
	rm -rf '$(sharedir)/lib'
	install -D -m 755 -t '$(sharedir)/bin' bin/fauxdb
	install -D -m 644 -t '$(sharedir)/sql' sql/*.sql
	install -D -m 644 -t '$(sharedir)/lib' target/lib/*.jar
	set -e; for file in target/lib/com/sun/jna/*/*.so; do install -D -m 644 $$file '$(sharedir)'/$${file#target/}; done
	install -m 644 target/fauxdb.jar '$(sharedir)/'
	install -D -m 644 -t '$(DESTDIR)$(prefix)/share/man/man1' docs/fauxdb.1
	install -d '$(DESTDIR)$(prefix)/bin'
	ln -srf '$(sharedir)/bin/fauxdb' '$(DESTDIR)$(prefix)/bin/fauxdb'

uninstall: ## undo install
	rm -rf '$(sharedir)' '$(DESTDIR)$(prefix)/bin/fauxdb' '$(DESTDIR)$(prefix)/share/man/man1/fauxdb.1'

deb: ## build the Debian package in target/deb
	@scripts/build_deb

demo: ## install what is missing, and show a document in a driver and in SQL
	@scripts/demo

clean: ## delete all build results
	rm -rf target

help: ## show this help
	@awk -F '## ' '/^[a-z-]+:.*## / { sub(/:.*/, "", $$1); printf "  %-10s%s\n", $$1, $$2 }' Makefile
