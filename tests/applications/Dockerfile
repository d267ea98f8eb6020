# The applications that ApplicationsTest and DebeziumTest run, on the image of tests/container.
# tests/applications/build downloads their libraries, and builds the image.
ARG BASE
FROM ${BASE}

RUN apt-get update \
 && echo 'redmine redmine/instances/default/dbconfig-install boolean false' | debconf-set-selections \
 && apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
        haproxy python3-django redmine redmine-pgsql puma \
 && rm -rf /var/lib/apt/lists/*

COPY . /srv/applications
WORKDIR /srv/applications
RUN ln -s /srv/applications/node/node /usr/local/bin/node \
 && node --version \
 && javac -proc:none -cp 'spring/lib/*' -d spring spring/Shop.java \
 && javac -proc:none -cp 'debezium/lib/*' -d debezium debezium/Capture.java
