# "make help" lists the targets.
#
# Maven compiles the Java and C code. PGXS (native/pgxs.mk) installs the result and runs pg_regress. Each major version
# of PostgreSQL has its own directory in target/.

SHELL := /bin/bash
MVN ?= scripts/maven
comma := ,

ifndef PG_CONFIG
PG_CONFIG := $(shell scripts/find_pg_config)
endif
JAVA_HOME := $(shell scripts/find_java_home)
export JAVA_HOME

# used if pgraft.libjvm is not set
LIBJVM ?= $(JAVA_HOME)/lib/server/libjvm.so
LIBLMDB ?= $(realpath $(shell $${CC:-gcc} -print-file-name=liblmdb.so.0 2>/dev/null))

PG_VERSION := $(if $(PG_CONFIG),$(shell $(PG_CONFIG) --version 2>/dev/null))
# The version of the extension is the same without the last number, because a patch release changes no SQL objects.
VERSION := $(shell cat VERSION)
PG_MAJOR := $(shell echo '$(PG_VERSION)' | sed -nE 's/^PostgreSQL ([0-9]+).*/\1/p')
PG_INCLUDE := $(if $(PG_MAJOR),$(shell $(PG_CONFIG) --includedir-server))

# The library is hardened even if the server is not. Then come the server's flags, without its paths and warnings, which
# belong to another machine and compiler. The environment, where distributions put their flags, has the last word.
PG_FLAGS := $(if $(PG_MAJOR),$(filter-out -flto% -ffat-lto%,$(shell $(PG_CONFIG) --cppflags --cflags --ldflags)))
SANITIZER := $(if $(SANITIZE),-fsanitize=$(SANITIZE))
COMPILER_FLAGS := $(patsubst -D_FORTIFY_SOURCE%,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE%, \
	-O2 -g -fstack-protector-strong -D_FORTIFY_SOURCE=2 $(filter -f% -m% -D_FORTIFY_SOURCE%,$(PG_FLAGS)) \
	$(CPPFLAGS) $(CFLAGS) $(SANITIZER))
LINKER_FLAGS := -Wl,-z,relro -Wl,-z,now $(filter -Wl$(comma)-z$(comma)%,$(PG_FLAGS)) $(LDFLAGS) $(SANITIZER)

TARGET := target/pg$(or $(PG_MAJOR),none)
SOURCES := pom.xml scripts/generate_messages packaging/downloads.sha256 packaging/installed/pgraft \
	$(shell find native java sql/health.sql -type f 2>/dev/null)
# Maven and the scenarios leave more CPU time to the servers and the compilers without Java's optimizing compiler.
LIGHT_JVM := -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
export MAVEN_OPTS ?= $(LIGHT_JVM)
MAVEN := $(MVN) --batch-mode --no-transfer-progress -Dstyle.color=never \
	-Dpgraft.build.directory=$(CURDIR)/$(TARGET) -Drevision=$(VERSION) -Dpgraft.extension=$(basename $(VERSION)) \
	-Dpgraft.libjvm=$(LIBJVM) $(if $(LIBLMDB),-Dpgraft.liblmdb=$(LIBLMDB))
MANUAL = $(JAVA_HOME)/bin/java $(LIGHT_JVM) -cp '$(TARGET)/tool/*' org.pgraft.tool.Manual
PGXS_MAKE = $(MAKE) --no-print-directory -f native/pgxs.mk srcdir=. PG_CONFIG=$(PG_CONFIG) TARGET=$(TARGET)

# read by scripts/lib.sh and the tests
export PG_CONFIG
export PGRAFT_TARGET := $(CURDIR)/$(TARGET)

.DEFAULT_GOAL := all
.PHONY: all install uninstall installcheck unit simulations regress it guard long chaos assertions mutations bench \
	bench-publish check check-release test-classes matrix coverage format lint analyze reference site \
	demo demo-picture deb rpm sbom chart kubernetes arm64 release reproducible soak clean headers help FORCE \
	require-server require-jdk

##@ Start here

demo: ## install what is missing; start three servers, and show a failover and a switchover
	@scripts/demo

all: $(TARGET)/pgraft.so ## build the extension, the engine and the program pgraft (default)

check: ## install what is missing; run the most important tests, in 10 minutes
	@tests/check

format: | require-jdk ## format Java, C and the scripts
	@tests/style --fix

##@ Build and install

# Rebuild everything if the version, the server, the JDK, libjvm or the flags have changed.
$(TARGET)/configured: FORCE | require-server require-jdk
	@mkdir -p $(TARGET)
	@current='$(VERSION) $(PG_VERSION) $(PG_INCLUDE) $(JAVA_HOME) $(LIBJVM) $(COMPILER_FLAGS) $(LINKER_FLAGS)'; \
	if [ "$$(cat $@ 2>/dev/null)" != "$$current" ]; then \
		rm -rf $(TARGET)/nar $(TARGET)/classes $(TARGET)/jni $(TARGET)/maven-status; \
		echo '$(COMPILER_FLAGS)' >$(TARGET)/compiler.flags; \
		echo '$(LINKER_FLAGS)' >$(TARGET)/linker.flags; \
		printf '%s\n' "$$current" > $@; \
	fi

$(TARGET)/pgraft.so: $(SOURCES) $(TARGET)/configured
	@echo "building pgraft for $(PG_VERSION) with the JDK in $(JAVA_HOME)"
	@rm -rf $(TARGET)/lib $(TARGET)/tool
	@# The plugin does not know which C files include a header.
	@[ -z "$$(find native \( -name '*.h' -o -name '*.java' \) -newer $@ 2>&1)" ] || rm -rf $(TARGET)/nar
	@$(MAVEN) -q -Dpg.include=$(PG_INCLUDE) -Dmaven.test.skip=true package
	@scripts/check_downloads $(TARGET)/lib/*.jar $$(ls $(TARGET)/tool/*.jar | grep -v /pgraft-tool.jar)
	@cp packaging/installed/pgraft $(TARGET)/tool/
	@$(TARGET)/tool/pgraft --prepare || echo 'make: the program pgraft has no class archive, and starts slowly' >&2
	@$(MANUAL) man >$(TARGET)/tool/pgraft.1
	@$(MANUAL) bash >$(TARGET)/tool/pgraft.bash
	@cp $$(find $(TARGET)/nar -name 'libpgraft-$(VERSION).so') $@

require-server:
	@[ -n "$(PG_MAJOR)" ] || { \
		echo "make: PostgreSQL server headers not found;" \
			"install postgresql-server-dev-NN or set PG_CONFIG=/path/to/pg_config" >&2; exit 1; }
	@[ -f "$(PG_INCLUDE)/postgres.h" ] || { \
		echo "make: server headers of $(PG_VERSION) not found; install postgresql-server-dev-$(PG_MAJOR)" >&2; exit 1; }
	@[ "$(PG_MAJOR)" -ge 15 ] || { \
		echo "make: $(PG_VERSION) is not supported; pgraft needs PostgreSQL 15 or later" >&2; exit 1; }

require-jdk:
	@[ -n "$(JAVA_HOME)" ] || { \
		echo "make: JDK 25 or later not found; install openjdk-25-jdk-headless or set JAVA_HOME" >&2; exit 1; }

# The programs of PostgreSQL are often not in the PATH, so prefix gets links to the program pgraft, if it is writable.
prefix ?= /usr/local
LINKS := pgraft:bin/pgraft pgraft.1:share/man/man1/pgraft.1 pgraft.bash:share/bash-completion/completions/pgraft

install: all ## install pgraft into the PostgreSQL server, with links in prefix (prefix=/usr/local, DESTDIR=DIR)
	$(PGXS_MAKE) install
	@for each in $(LINKS); do \
		link='$(DESTDIR)$(prefix)'/$${each#*:}; \
		if (umask 022 && mkdir -p "$${link%/*}" 2>/dev/null) && [ -w "$${link%/*}" ]; then \
			ln -srf "$(DESTDIR)$$($(PG_CONFIG) --pkglibdir)/pgraft/tool/$${each%:*}" "$$link" || exit; \
		else \
			echo "make: no permission to create the link $$link; prefix=DIR selects another directory" >&2; \
		fi; \
	done

# The links stay if they belong to another version of PostgreSQL.
uninstall: ## undo install
	$(if $(DESTDIR),,@packaging/installed/require_unused "$$($(PG_CONFIG) --bindir)" \
		"$$($(PG_CONFIG) --pkglibdir)/pgraft.so")
	$(PGXS_MAKE) uninstall
	@for each in $(LINKS); do link='$(DESTDIR)$(prefix)'/$${each#*:}; [ -e "$$link" ] || rm -f "$$link"; done

##@ Run a part of the tests

SELECTED = $(if $(TEST),-Dtest='$(TEST)' -Dsurefire.failIfNoSpecifiedTests=true -DfailIfNoTests=true)
# After "make test-classes", COMPILED=1 skips the build. Several runs can then use its files at the same time.
RUN_TESTS = $(MAVEN) $(if $(COMPILED),surefire:)test

test-classes: all
	@$(MAVEN) test-compile

# FORKS=2 runs two test classes in parallel. TAGS is an expression of JUnit tags, for example '!slow'.
unit: | require-jdk ## run the unit tests, except the simulations (TEST=Name, FORKS=2)
	@$(RUN_TESTS) -DforkCount=$(or $(FORKS),1) -Dtest.options='$(LIGHT_JVM)' \
		-Dtest.groups='!simulation$(if $(TAGS), & ($(TAGS)))' $(SELECTED) \
		$(if $(WRITE_DOCS),-Dpgraft.docs.write=true)

# They have no timeouts, need the optimizing compiler, and can run next to other tests.
simulations: | require-jdk ## run the simulations of failover and of leases (TEST=Name)
	@$(RUN_TESTS) -DtempDir=simulations -Dtest.options=-XX:+UseSerialGC \
		-Dtest.groups='simulation$(if $(TAGS), & ($(TAGS)))' $(SELECTED)

regress: all ## run the SQL tests on a temporary server
	@[ -n "$$PGRAFT_COVERAGE" ] || tests/hardening $(TARGET)/pgraft.so
	@tests/regress/run

installcheck: ## run the SQL tests on a running server that preloads pgraft
	$(PGXS_MAKE) installcheck

# FORKS=2 runs two test classes in parallel. TAGS is an expression of JUnit tags, for example 'core'. SEED=n shuffles
# the classes. With TEST=MachinePagesTest, PAGE=upgrade,tls selects guides.
it: all ## run scenarios with several servers (TEST=Name or FOLDER=name, FORKS=2)
	@tests/with_servers $(RUN_TESTS) -Dtest.groups='cluster$(if $(TAGS), & ($(TAGS)))' \
		-DforkCount=$(or $(FORKS),1) -Dtest.options='$(LIGHT_JVM)' \
		-Dtest.excludedGroups=$(if $(TEST),,long) $(SELECTED) \
		$(if $(FOLDER),-Dtest='org/pgraft/scenarios/$(FOLDER)/*Test') \
		$(if $(SEED),-Dtest.order=random -Dsurefire.runOrder.random.seed=$(SEED)) \
		$(if $(WRITE_DOCS),-Dpgraft.docs.write=true) $(if $(PAGE),-Dpgraft.docs.page=$(PAGE))

# No other load may run on the machine.
guard: all ## check the limits for speed and memory
	@tests/with_servers $(RUN_TESTS) -Dtest.groups=guard -Dtest.excludedGroups=

long: all ## run the tests that take more than five minutes (TEST=Name, FORKS=2)
	@tests/with_servers $(MAVEN) test -Dtest.groups='long$(if $(TAGS), & ($(TAGS)))' -Dtest.excludedGroups= \
		-DforkCount=$(or $(FORKS),1) -Dtest.options='$(LIGHT_JVM)' $(SELECTED)

# Options: SECONDS=600 SEED=n NODES=3 FAULTS=name,name RECOVERY=10 (seconds)
chaos: all ## inject random faults under load (SECONDS=600, SEED=n, FAULTS=name,name)
	@tests/with_servers $(MAVEN) test -Dtest.groups=chaos -Dtest.excludedGroups= \
		-Dpgraft.chaos.seconds=$(or $(SECONDS),600) -Dpgraft.chaos.nodes=$(or $(NODES),3) \
		$(if $(SEED),-Dpgraft.chaos.seed=$(SEED)) $(if $(FAULTS),-Dpgraft.chaos.faults=$(FAULTS)) \
		$(if $(RECOVERY),-Dpgraft.chaos.recovery=$(RECOVERY))

soak: all ## run a cluster under load, and check that nothing keeps growing (MINUTES=90, INTERVAL=60)
	@command -v gnuplot >/dev/null || { echo "make: gnuplot not found; install gnuplot-nox" >&2; exit 1; }
	@tests/with_servers $(MAVEN) test -Dtest.groups=soak \
		-Dtest.excludedGroups= -Dtest.options='$(LIGHT_JVM)' \
		$(if $(MINUTES),-Dpgraft.soak.minutes=$(MINUTES)) $(if $(INTERVAL),-Dpgraft.soak.interval=$(INTERVAL))

# Options: PARTS=regress,it,chaos TEST=Name FORKS=2 CHAOS_SECONDS=180 ASSERTING_PG_CONFIG=/path/to/pg_config
assertions: ## run regress, it and chaos on PostgreSQL with assertions, with sanitizers (TEST=Name)
	@tests/assertions/run

mutations: all ## check that the fault tests detect known bugs (MUTATION=name, see tests/mutations)
	@rm -rf $(TARGET)/mutations
	@PGRAFT_TEST_BACKEND=namespaces tests/with_servers $(MAVEN) test -Dtest.groups=mutations \
		-Dtest.excludedGroups= $(if $(MUTATION),-Dpgraft.mutation=$(MUTATION))

# tests/bench/README.md lists the parts, the causes and the other options.
bench: all ## measure the performance, compared with etcd and Patroni (PARTS=name,name, CAUSES=name,name)
	@tests/bench/run $(MAVEN) test -Dtest.groups=bench -Dtest.excludedGroups= \
		$(if $(PARTS),-Dpgraft.bench.parts=$(PARTS)) $(if $(CAUSES),-Dpgraft.bench.causes=$(CAUSES)) \
		$(if $(RUN_SECONDS),-Dpgraft.bench.seconds=$(RUN_SECONDS)) \
		$(if $(RUNS),-Dpgraft.bench.repetitions=$(RUNS)) $(if $(OUTAGES),-Dpgraft.bench.outages=$(OUTAGES)) \
		$(if $(SETTINGS),-Dpgraft.bench.settings='$(SETTINGS)') \
		$(if $(MEGABYTES),-Dpgraft.bench.megabytes=$(MEGABYTES)) $(if $(TABLES),-Dpgraft.bench.tables=$(TABLES)) \
		-Dpgraft.bench.output=$(PGRAFT_TARGET)/bench

bench-publish: all ## measure the figures of README.md and the manual in one run, and write them; 75 minutes
	@tests/bench/publish

chart: ## lint and render the Helm chart
	@tests/kubernetes/render

kubernetes: all ## test the Helm chart on a Kubernetes with one node (TEST=Name)
	@tests/kubernetes/run $(MAVEN) test -Dtest.groups=kubernetes -Dtest.excludedGroups= \
		-Dtest.options='$(LIGHT_JVM)' $(SELECTED)

check-release: ## run all tests, and build the files of a release; many hours (PARTS=name,name)
	@# Some of its parts have an option with the same name.
	@env -u PARTS MAKEFLAGS= tests/check --release $(subst $(comma), ,$(PARTS))

headers: all ## compile the C code for each version of PostgreSQL whose headers are available
	@tests/matrix/compile

matrix: ## build and test with all versions of PostgreSQL and Java, in containers (PG="17 18", JDK=25)
	@PG="$(PG)" JDK="$(JDK)" tests/matrix/run

arm64: ## build for arm64, and run the SQL tests and a failover under QEMU
	@tests/arm64/run

# Options: PARTS=unit,simulations,regress,it TEST=Name
coverage: ## run the tests of "make check", and report the executed lines of Java and C
	@tests/coverage/run

##@ Check the sources

analyze: | require-server require-jdk ## run the static analysis of Java and C
	@tests/analyze

# Man pages must not cause warnings in man, nor in mandoc if it is installed.
lint: all ## check the layout of all sources, the scripts and the man pages
	tests/style
	shellcheck -x -P scripts scripts/* .ci/run tests/*/run tests/assertions/server \
		$(addprefix packaging/container/,entrypoint first-start health pooler *.sh) \
		$(addprefix packaging/installed/,class_archive pgraft prepare_jvm require_unused trial_start) \
		tests/with_servers tests/when_idle tests/patched_build tests/kubernetes/node tests/kubernetes/render \
		tests/bench/publish tests/newer/package tests/other_release tests/shares tests/matrix/other_releases.sh \
		$(addprefix tests/,analyze check hardening style docs/answer docs/servers docs/systemctl pooler/pgbench) \
		$(addprefix tests/container/,build package images.sh) tests/releases/boot \
		$(addprefix tests/matrix/,compile several_releases) tests/ansible/build \
		tests/arm64/inside tests/extensions/build packaging/release/build packaging/release/debs \
		tests/releases/build $(addprefix packaging/debian/,postinst prerm pgraft-pooler.p*) \
		$(addprefix tests/rpm/,build inside maven machine/convert machine/pg_config machine/postgresql-*)
	shellcheck -x fauxdb/bin/fauxdb fauxdb/scripts/* fauxdb/tests/failover/create_cluster fauxdb/tests/package/build \
		fauxdb/packaging/container/entrypoint fauxdb/packaging/debian/post*
	@for page in $(TARGET)/tool/pgraft.1 fauxdb/docs/*.1; do \
		if command -v mandoc >/dev/null; then mandoc -Tlint -W warning $$page || exit 1; fi; \
		if ! command -v man >/dev/null; then echo "$$page: not checked, because man is not installed"; continue; fi; \
		echo "man --warnings $$page"; \
		warnings=$$(LC_ALL=C.UTF-8 MANWIDTH=80 man --warnings -E UTF-8 -l -Tutf8 -Z $$page 2>&1 >/dev/null); \
		[ -z "$$warnings" ] || { echo "$$warnings"; exit 1; }; \
	done

##@ Package and document

sbom: | require-jdk ## create a software bill of materials (CycloneDX)
	@$(MAVEN) org.cyclonedx:cyclonedx-maven-plugin:makeBom
	@echo "$(TARGET)/bom.json"

deb: ## build the Debian packages in target/deb
	@scripts/build_deb

rpm: | require-server ## build the RPM packages in target/rpm
	@scripts/build_rpm

release: ## build all files of a release in target/release (PG="17 18")
	@PG="$(PG)" packaging/release/build

reproducible: ## build the Debian packages of the release again, and compare them (PG="17 18")
	@PG="$(PG)" packaging/release/build --again

reference: all ## create docs/reference/command-line.md from the definition of the commands
	@$(MANUAL) markdown >docs/reference/command-line.md

site: ## build the documentation as a website
	@command -v mkdocs >/dev/null || { echo "make: mkdocs not found; run scripts/packages --site" >&2; exit 1; }
	@mkdir -p target
	@PYTHONDONTWRITEBYTECODE=1 mkdocs build --quiet --strict --clean --site-dir $(CURDIR)/target/site
	@echo target/site/index.html

demo-picture: ## record the demo as the picture in README.md
	@scripts/demo_picture

##@ Other

clean: ## delete all build results
	rm -rf target

help: ## show this help
	@echo "Usage: make [PG_CONFIG=/path/to/pg_config] [TARGET]"
	@echo "Server: $(or $(PG_VERSION),not found)"
	@awk -F '##@? ' '/^##@ / { printf "\n%s:\n", $$2 } \
		/^[a-z0-9-]+:.*## / { sub(/:.*/, "", $$1); printf "  %-17s%s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
