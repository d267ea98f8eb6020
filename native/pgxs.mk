# Installs the files that Maven has built, and runs pg_regress on a running server. The top-level Makefile calls it in
# the top-level directory, with PG_CONFIG and TARGET set. It compiles nothing.

EXTENSION = pgraft
DATA = $(wildcard sql/pgraft--*--*.sql)
# The script of CREATE EXTENSION consists of these files.
SCRIPT_PARTS = sql/pgraft--1.0.sql sql/doctor.sql
INSTALLED_SCRIPT = $(DESTDIR)$(datadir)/extension/$(notdir $(firstword $(SCRIPT_PARTS)))
TESTS = $(sort $(wildcard tests/regress/sql/*.sql))
REGRESS = $(patsubst tests/regress/sql/%.sql,%,$(TESTS))
REGRESS_OPTS = --inputdir=tests/regress --outputdir=$(TARGET)/regress

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

install: install-engine class-archive
uninstall: uninstall-engine
installcheck: regress-directory

.PHONY: install-engine uninstall-engine class-archive regress-directory

# Old jars must not remain on the class path.
install-engine: uninstall-engine
	$(MKDIR_P) '$(DESTDIR)$(pkglibdir)/pgraft' '$(DESTDIR)$(datadir)/extension'
	cat $(SCRIPT_PARTS) >'$(INSTALLED_SCRIPT)'
	chmod 644 '$(INSTALLED_SCRIPT)'
	$(INSTALL_SHLIB) $(TARGET)/pgraft.so '$(DESTDIR)$(pkglibdir)/pgraft.so'
	$(INSTALL_DATA) $(TARGET)/pgraft.jar $(TARGET)/lib/*.jar native/pgraft.classlist '$(DESTDIR)$(pkglibdir)/pgraft/'
	$(INSTALL_SCRIPT) tools/class_archive '$(DESTDIR)$(pkglibdir)/pgraft/'
	$(MKDIR_P) '$(DESTDIR)$(pkglibdir)/pgraft/tool' '$(DESTDIR)$(bindir)'
	$(INSTALL_DATA) $(addprefix $(TARGET)/tool/,*.jar *.so pgraft.1 pgraft.bash) '$(DESTDIR)$(pkglibdir)/pgraft/tool/'
	$(INSTALL_SCRIPT) tools/pgraft '$(DESTDIR)$(pkglibdir)/pgraft/tool/'
	ln -sr '$(DESTDIR)$(pkglibdir)/pgraft/tool/pgraft' '$(DESTDIR)$(bindir)/pgraft'
	ln -sr '$(DESTDIR)$(bindir)' '$(DESTDIR)$(pkglibdir)/pgraft/tool/bindir'

uninstall-engine:
	rm -f '$(INSTALLED_SCRIPT)'
	rm -rf '$(DESTDIR)$(bindir)/pgraft' '$(DESTDIR)$(pkglibdir)/pgraft/tool'
	rm -f '$(DESTDIR)$(pkglibdir)/pgraft.so' '$(DESTDIR)$(pkglibdir)'/pgraft/*.jar \
		$(addprefix '$(DESTDIR)$(pkglibdir)'/pgraft/,pgraft.jsa pgraft.jsa.new pgraft.classlist class_archive)
	[ ! -d '$(DESTDIR)$(pkglibdir)/pgraft' ] || rmdir --ignore-fail-on-non-empty '$(DESTDIR)$(pkglibdir)/pgraft'

# The archive is valid only for the path in which it was created. With DESTDIR, create it after moving the files.
class-archive: install-engine
	$(if $(DESTDIR),,JAVA_HOME='$(or $(JAVA_HOME),$(shell scripts/find_java_home))' \
		'$(pkglibdir)/pgraft/class_archive' || \
		echo 'pgraft: could not create the class archive; workers start without it')

regress-directory:
	$(MKDIR_P) $(TARGET)/regress
