package model

import (
	"slices"
	"strconv"
	"strings"
)

// signalNames lists the signals of Linux from number 1 on.
const signalNames = `HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP
	TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS`

// The numbers of the first and the last real-time signal, as glibc has them.
const firstRealTime, lastRealTime = 34, 64

// ParseSignal returns the number of a signal such as SIGQUIT, quit, 3 or SIGRTMIN+3. INVALID names the field.
func ParseSignal(field, text string) (int, error) {
	name := strings.TrimPrefix(strings.ToUpper(text), "SIG")
	if i := slices.Index(strings.Fields(signalNames), name); i >= 0 {
		return i + 1, nil
	}
	base, lowest := 0, 1
	for prefix, number := range map[string]int{"RTMIN": firstRealTime, "RTMAX": lastRealTime} {
		if name == prefix {
			return number, nil
		}
		if rest, ok := strings.CutPrefix(name, prefix); ok && strings.ContainsAny(rest[:1], "+-") {
			name, base, lowest = rest, number, firstRealTime
		}
	}
	if n, err := strconv.ParseInt(name, 10, 8); err == nil && base+int(n) >= lowest && base+int(n) <= lastRealTime {
		return base + int(n), nil
	}
	return 0, InvalidField(field, "%.80q is not a signal; use one such as TERM, INT or QUIT", text)
}

func checkSignalIfAny(field, text string) error {
	if text == "" {
		return nil
	}
	_, err := ParseSignal(field, text)
	return err
}
