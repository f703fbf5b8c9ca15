# The recorded cluster of 875d536, for record.sh. That release has the tables of 3186de8, but writes more fields into
# their rows and into the agent's files, so its own program runs the same scenario.

. "$set/../3186de8/scenario.sh"
