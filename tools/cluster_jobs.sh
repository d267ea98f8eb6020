# shellcheck shell=bash
# Runs the checks of the doctor in parallel, with a time limit, and shows on a terminal which of them still run. Sourced
# by pgraft_cluster.

CHECK_SECONDS=20 # time limit for all checks that run at the same time

JOBS_DIR=''                    # for each job, its output and its findings
declare -a JOB=() LABEL_OF=()  # process groups and names of the jobs
declare -A PASSED=() OUTPUT=() # by name: whether the job has succeeded, and what it has printed

# begin_jobs: creates the directory for the results
begin_jobs() {
	JOBS_DIR=$(mktemp -d)
	trap end_jobs EXIT
	trap 'exit 130' INT TERM
}

# begin NAME FUNCTION ARGUMENT…: starts a check
begin() {
	local name=$1 results=$JOBS_DIR/${#JOB[@]}
	shift
	# each job gets a process group, so that it can be ended with the programs that it has started
	set -m
	(
		set +m
		trap - EXIT INT TERM
		FOUND=$results.found
		: >"$FOUND"
		"$@" >"$results.output" 2>"$results.errors" 3>&- </dev/null
	) &
	set +m
	JOB+=($!)
	LABEL_OF+=("$name")
}

# show_running NAME…: replaces the last line of the terminal
show_running() {
	if [ "$FORMAT" = table ] && [ -t 2 ]; then
		printf '\r\e[K%s' "${*:+checking $*}" >&2
	fi
}

# finish_jobs: waits for all checks, and reports their findings. The output of each job is in the array OUTPUT.
finish_jobs() {
	local i what hint deadline=$((SECONDS + CHECK_SECONDS))
	local -a running
	while :; do
		running=()
		for i in "${!JOB[@]}"; do
			! kill -0 "${JOB[i]}" 2>/dev/null || running+=("${LABEL_OF[i]}")
		done
		if [ ${#running[@]} -eq 0 ] || [ "$SECONDS" -ge "$deadline" ]; then
			break
		fi
		show_running "${running[@]}"
		sleep 0.1
	done
	show_running
	OUTPUT=() PASSED=()
	for i in "${!JOB[@]}"; do
		if kill -0 "${JOB[i]}" 2>/dev/null; then
			kill -- "-${JOB[i]}" 2>/dev/null || true
			add_problem "checking ${LABEL_OF[i]} took longer than $CHECK_SECONDS seconds" \
				'The machine or the network may be overloaded.'
		fi
		! wait "${JOB[i]}" 2>/dev/null || PASSED[${LABEL_OF[i]}]=yes
		while IFS= read -r -d '' what && IFS= read -r -d '' hint; do
			add_problem "$what" "$hint"
		done <"$JOBS_DIR/$i.found"
		OUTPUT[${LABEL_OF[i]}]=$(<"$JOBS_DIR/$i.output")
	done
	JOB=() LABEL_OF=()
}

end_jobs() {
	local group
	for group in ${JOB[@]+"${JOB[@]}"}; do
		kill -- "-$group" 2>/dev/null || true
	done
	rm -rf "$JOBS_DIR"
}
