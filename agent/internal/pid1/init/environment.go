package main

import (
	"os"
	"strconv"
	"strings"
)

// hideEnvironment blanks /proc/1/environ, from which some images copy variables into their cron jobs.
func hideEnvironment() {
	const startField = 49 // env_start in proc_pid_stat(5), followed by env_end
	stat, _ := os.ReadFile("/proc/self/stat")
	fields := strings.Fields(string(stat))
	if len(fields) < startField+2 {
		return
	}
	start, _ := strconv.ParseInt(fields[startField], 10, 64)
	end, _ := strconv.ParseInt(fields[startField+1], 10, 64)
	if memory, err := os.OpenFile("/proc/self/mem", os.O_WRONLY, 0); err == nil {
		_, _ = memory.WriteAt(make([]byte, end-start), start)
		_ = memory.Close()
	}
}
