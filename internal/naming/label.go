package naming

// RunOnlyLabel marks an app without replicas that muster compose run has made for its command. A rollback need not
// return to the version that added it.
const RunOnlyLabel = "muster.run-only"
