# shellcheck shell=bash
# Output and errors of pgraft_cluster, as text, or with --json as one JSON value. Sourced by pgraft_cluster.

# The exit statuses are documented in pgraft_cluster(1).
FAILED=1       # failure; for doctor: a problem was found
USAGE_ERROR=2  # invalid command line
NOT_ACCEPTED=3 # nothing was done: no server responds, there is no leader, or the cluster did not accept the request
UNKNOWN=4      # the outcome is unknown

FORMAT=table         # or json
declare -a FIELDS=() # the fields of the result, as arguments of jq

# begin_output: checks that JSON can be written. File descriptor 3 is the script's standard output, so that functions
# called in $( ) can report errors as JSON.
begin_output() {
	exec 3>&1
	if [ "$FORMAT" = json ] && ! command -v jq >/dev/null; then
		FORMAT=table
		fail "$FAILED" "--json needs jq" "Install jq, for example with apt install jq."
	fi
}

# fail STATUS MESSAGE [HINT [DETAIL [SQLSTATE]]]: reports an error and exits
fail() {
	if [ "$FORMAT" = json ]; then
		jq -cn --argjson status "$1" --arg message "$2" --arg detail "${4:-}" \
			--arg hint "${3:-}" --arg sqlstate "${5:-}" \
			'{error: ($ARGS.named | map_values(if . == "" then null else . end))}' >&3
	else
		printf '%s%s: %s%s\n' "$RED" "${0##*/}" "$2" "$PLAIN" >&2
		[ -z "${4:-}" ] || printf '  DETAIL: %s\n' "$4" >&2
		[ -z "${3:-}" ] || printf '  HINT: %s\n' "$3" >&2
	fi
	exit "$1"
}

# die MESSAGE [HINT]: replaces the function in lib.sh
die() {
	fail "$FAILED" "$@"
}

usage_error() { # usage_error MESSAGE [HINT]
	fail "$USAGE_ERROR" "$1" "${2:-See pgraft_cluster help.}"
}

# no_leader [MESSAGE]
no_leader() {
	fail "$NOT_ACCEPTED" "${1:-there is no leader}" \
		'A majority of the members must be running and connected. Run pgraft_cluster doctor to find the problem.'
}

# server_error TEXT STATUS: reports the error that psql wrote with VERBOSITY=verbose. STATUS is the exit status of psql.
server_error() {
	local line key='' severity_and_code='^[^:]+:  ([0-9A-Z]{5}): (.*)$'
	local -A part=([message]='' [DETAIL]='' [HINT]='')
	local code='' unknown='' status=$FAILED
	while IFS= read -r line; do
		if [[ $line =~ $severity_and_code ]]; then
			# The error comes last. If a call was canceled, a warning before it says that the outcome is unknown.
			if [ "$code" = 08007 ]; then
				unknown=yes
			else
				part[DETAIL]='' part[HINT]=''
			fi
			code=${BASH_REMATCH[1]} key=message part[message]=${BASH_REMATCH[2]}
		elif [[ $line =~ ^(DETAIL|HINT):\ \ (.*)$ ]]; then
			key=${BASH_REMATCH[1]} part[$key]=${BASH_REMATCH[2]}
		elif [[ $line =~ ^(LOCATION|CONTEXT|QUERY|STATEMENT|LINE\ [0-9]+): ]]; then
			key=''
		elif [ -n "$key" ]; then
			part[$key]+=" $line"
		fi
	done <<<"$1"
	if [ "$2" -eq 2 ]; then
		# the connection failed, or was lost during the call
		status=$UNKNOWN
		[[ $1 != 'psql: error: '* ]] || status=$NOT_ACCEPTED
	fi
	if [ -z "$code" ]; then
		# an error of psql itself
		part[message]=$(tr -d '\t' <<<"${1#psql: error: }" | paste -s -d ' ')
	fi
	if [ "$status" -eq "$NOT_ACCEPTED" ] && [ -z "$code" ]; then
		part[HINT]='Check that the server is running and accepts your connection. Put passwords into ~/.pgpass.'
		[[ $1 != *'session is read-only'* ]] || part[HINT]=$READ_ONLY_HINT
		[[ $1 != *'unsupported startup parameter'* ]] || part[HINT]='Connect to a server, not to a pooler.'
	fi
	case $code in
		08007) status=$UNKNOWN ;;
		PGR01) status=$NOT_ACCEPTED ;;
		42501) ADVICE='Connect as a superuser, or as a role that has this privilege.' ;;
	esac
	[ -z "$unknown" ] || status=$UNKNOWN
	if [ "$status" -eq "$UNKNOWN" ]; then
		ADVICE=${ADVICE:-Check the result with pgraft_cluster list. You can safely repeat the command.}
	fi
	fail "$status" "${part[message]}" "${part[HINT]:-$ADVICE}" "${part[DETAIL]}" "$code"
}

say() { # say TEXT: prints the text unless the format is JSON
	[ "$FORMAT" = json ] || printf '%s\n' "$*"
}

text_field() { # text_field NAME TEXT: adds a field to the JSON result
	FIELDS+=(--arg "$1" "$2")
}

json_field() { # json_field NAME JSON
	FIELDS+=(--argjson "$1" "$2")
}

list_field() { # list_field NAME TEXT…
	[ "$FORMAT" = json ] || return 0
	FIELDS+=(--argjson "$1" "$(jq -cn '$ARGS.positional' --args "${@:2}")")
}

# end_output COMMAND: prints the JSON result
end_output() {
	[ "$FORMAT" = json ] && [ ${#FIELDS[@]} -gt 0 ] || return 0
	jq -cn --arg command "$1" "${FIELDS[@]}" '$ARGS.named'
}
