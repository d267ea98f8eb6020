# The options of postgres, for the entrypoint. A server without pgraft or without failover accepts writes, so these
# functions refuse everything that would turn a member into such a server by accident.
# shellcheck shell=bash disable=SC2034 # the entrypoint uses the variables

separate_database='-c pgraft.failover=off for a separate database'

# read_options OPTION...: sets the array options, and the values that the entrypoint needs, from any spelling
read_options() {
	local letter setting value OPTIND
	options=() failover='' name='' address='' cluster='' has_pgraft_options=''
	while getopts ':B:C:c:D:d:EeFf:h:ijk:lN:OPp:r:S:sTt:W:-:' letter; do
		case $letter in
			c | -) ;;
			\?) die "invalid option -$OPTARG: see \"postgres --help\"" ;;
			:) die "the option -$OPTARG needs a value" ;;
			*)
				options+=("-$letter" ${OPTARG+"$OPTARG"})
				continue
				;;
		esac
		setting=${OPTARG%%=*} value=${OPTARG#*=}
		setting=${setting//-/_}
		[[ ${setting,,} != pgraft.* ]] || has_pgraft_options=1
		case ${setting,,} in
			pgraft.failover)
				# pgraft would take an invalid value for "off".
				failover=$(boolean "$value") || die "invalid value \"$value\" of pgraft.failover: use on or off"
				continue
				;;
			pgraft.name) name=$value ;;
			pgraft.address) address=$value ;;
			pgraft.cluster_id) cluster=$value ;;
		esac
		options+=(-c "$OPTARG")
	done
	[ "$OPTIND" -gt $# ] || die "invalid argument \"${!OPTIND}\": write each setting as -c NAME=VALUE"
	[[ ! ${PGOPTIONS:-} =~ pgraft\.(failover|name|initial) ]] ||
		die 'only clients read PGOPTIONS: move the settings of pgraft to the arguments of the container'
}

boolean() {
	case ${1,,} in
		on | true | yes | 1) echo on ;;
		off | false | no | 0) echo off ;;
		*) return 1 ;;
	esac
}

# The option is easily lost, for example if another Compose file replaces the command.
require_failover_option() {
	[ -z "$failover" ] || return 0
	if grep -qsv "'off'" "$PGDATA/failover.conf" || [[ ! -e $PGDATA/PG_VERSION && -n $has_pgraft_options ]]; then
		die "the option pgraft.failover is missing: add -c pgraft.failover=on for a member, or $separate_database"
	fi
}

# PostgreSQL must read pgraft.failover from a file, because pgraft applies it again at each reload.
store_failover_option() {
	[ -z "$failover" ] || echo "pgraft.failover = '$failover'" >"$PGDATA/failover.conf"
}

# effective SETTING: prints the value with which the server would start, whatever its source is
effective() {
	postgres -D "$PGDATA" "${options[@]}" -C "$1"
}

check_settings() {
	local data file libraries used
	data=$(effective data_directory)
	[ "$data" -ef "$PGDATA" ] || die "the server would use the directory $data: remove that setting, and set PGDATA"
	used=$(boolean "$(effective pgraft.failover 2>/dev/null)") || used=off
	if [[ $failover != on && $used != on ]]; then
		echo 'pgraft.failover is off: this server is a separate database, and no other server gets its tables' >&2
		return
	fi
	file=$(effective config_file)
	[ "$file" -ef "$PGDATA/postgresql.conf" ] ||
		die "a member cannot use $file, because its own settings are in $PGDATA/postgresql.conf:" \
			'remove config_file, and pass your settings with -c, or use "pgraft config"'
	[ "$used" = "${failover:-on}" ] ||
		die "the files in $PGDATA contradict -c pgraft.failover=$failover: remove this setting from postgresql.conf" \
			"and postgresql.auto.conf, and make sure that the former has the line include_if_exists = 'failover.conf'"
	libraries=$(effective shared_preload_libraries)
	[[ ,${libraries//[\"[:space:]]/}, =~ [,/]pgraft(\.so)?, ]] ||
		die 'without pgraft in shared_preload_libraries, this member would accept writes as a single server:' \
			"use -c shared_preload_libraries=pgraft${libraries:+,${libraries// /}}"
	# pgraft does not run on a new server without network access.
	[ -n "$(effective listen_addresses)" ] ||
		die "the other members cannot reach a server with empty listen_addresses: use -c 'listen_addresses=*'"
}
