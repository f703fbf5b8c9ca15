# The stages of .ci/run and .ci/full. A failed stage does not stop the later ones, so one run shows all failures.
failed=

stage() { # name, command...
	local TIMEFORMAT="== $1: %0R s (CPU: %0U s user, %0S s system)"
	echo "== $1"
	time "${@:2}" || failed+=" $1"
}

# finish prints the total time, and fails if a stage has failed.
finish() {
	echo "== all: $SECONDS s${failed:+; failed:$failed}"
	[ -z "$failed" ]
}

export MAKEFLAGS=--no-print-directory
