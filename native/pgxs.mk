# Installs the files that Maven has built, and runs pg_regress on a running server. The top-level Makefile calls it in
# the top-level directory, with PG_CONFIG and TARGET set. It compiles nothing.

EXTENSION = pgraft
DATA = $(wildcard sql/pgraft--*--*.sql)
# The script of CREATE EXTENSION consists of these files, in this order.
SCRIPT_PARTS = $(patsubst %,sql/%.sql,schema cluster backup status log keys views leases locks events key_grants \
	failover poolers config cutover health)
INSTALLED_SCRIPT = $(DESTDIR)$(datadir)/extension/pgraft--1.0.sql
TESTS = $(sort $(wildcard tests/regress/sql/*.sql))
REGRESS = $(patsubst tests/regress/sql/%.sql,%,$(TESTS))
REGRESS_OPTS = --inputdir=tests/regress --outputdir=$(TARGET)/regress

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

install: install-engine class-archive
uninstall: uninstall-engine
installcheck: regress-directory

.PHONY: install-engine uninstall-engine class-archive regress-directory

ENGINE = $(DESTDIR)$(pkglibdir)/pgraft

# Servers can run meanwhile, and each new session looks for pgraft.so. So the files are first copied to a temporary
# directory, and then renamed. Old jars must not remain on the class path.
install-engine:
	rm -rf '$(ENGINE)/new'
	$(MKDIR_P) '$(ENGINE)/new/tool' '$(ENGINE)/tool' '$(DESTDIR)$(datadir)/extension' '$(DESTDIR)$(bindir)'
	cat $(SCRIPT_PARTS) >'$(INSTALLED_SCRIPT).new'
	chmod 644 '$(INSTALLED_SCRIPT).new'
	$(INSTALL_SHLIB) $(TARGET)/pgraft.so '$(ENGINE).so.new'
	$(INSTALL_DATA) $(TARGET)/pgraft.jar $(TARGET)/lib/*.jar packaging/installed/pgraft.classlist '$(ENGINE)/new/'
	$(INSTALL_SCRIPT) packaging/installed/class_archive packaging/installed/trial_start '$(ENGINE)/new/'
	$(INSTALL_DATA) $(addprefix $(TARGET)/tool/,*.jar *.so pgraft.1 pgraft.bash) \
		packaging/installed/pgraft-pooler.classlist '$(ENGINE)/new/tool/'
	$(INSTALL_SCRIPT) packaging/installed/pgraft '$(ENGINE)/new/tool/'
	cd '$(ENGINE)' && for file in *.jsa tool/*.jsa *.jar tool/*.jar; do \
		[ -e "new/$$file" ] || rm -f "$$file" || exit; done
	cd '$(ENGINE)' && mv -f new/tool/* tool && rmdir new/tool && mv -f new/* . && rmdir new
	mv -f '$(ENGINE).so.new' '$(ENGINE).so'
	mv -f '$(INSTALLED_SCRIPT).new' '$(INSTALLED_SCRIPT)'
	ln -srfn '$(ENGINE)/tool/pgraft' '$(DESTDIR)$(bindir)/pgraft'
	ln -srfn '$(DESTDIR)$(bindir)' '$(ENGINE)/tool/bindir'

uninstall-engine:
	rm -f '$(INSTALLED_SCRIPT)'
	rm -rf '$(DESTDIR)$(bindir)/pgraft' '$(DESTDIR)$(pkglibdir)/pgraft/tool'
	rm -f '$(DESTDIR)$(pkglibdir)/pgraft.so' '$(DESTDIR)$(pkglibdir)'/pgraft/*.jar \
		$(addprefix '$(DESTDIR)$(pkglibdir)'/pgraft/,pgraft.jsa pgraft.jsa.new pgraft.classlist class_archive \
			trial_start jre)
	[ ! -d '$(DESTDIR)$(pkglibdir)/pgraft' ] || rmdir --ignore-fail-on-non-empty '$(DESTDIR)$(pkglibdir)/pgraft'

JDK_HOME = $(or $(JAVA_HOME),$(shell scripts/find_java_home))

# The archive is valid only for the path in which it was created. With DESTDIR, create it after moving the files.
# The program pgraft uses the link jre, because the java on the PATH can be too old. Root runs this program, so the link
# leads only to a JDK of the system. Another user could replace a JDK elsewhere.
class-archive: install-engine
	$(if $(DESTDIR),,$(if $(filter /usr/lib/jvm/%,$(abspath $(JDK_HOME))),ln -sfn '$(JDK_HOME)',rm -f) \
		'$(ENGINE)/jre')
	$(if $(DESTDIR),,JAVA_HOME='$(JDK_HOME)' '$(ENGINE)/class_archive' || \
		echo 'pgraft: could not create the class archive; workers start without it')

regress-directory:
	$(MKDIR_P) $(TARGET)/regress
