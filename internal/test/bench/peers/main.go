package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// settings are the flags.
type settings struct {
	bin       string
	jobs      *regexp.Regexp
	systems   *regexp.Regexp
	conns     []int
	audiences []int
	rest      time.Duration
	rounds    int
	lasts     time.Duration
	profile   string
}

func parseFlags() (s settings) {
	flag.StringVar(&s.bin, "bin", "bin", "directory with the programs muster, etcd, nats-server and consul")
	flag.IntVar(&s.rounds, "rounds", 3, "number of turns of each server; the table has the medians")
	flag.DurationVar(&s.lasts, "for", 2*time.Second, "duration of each measurement")
	flag.StringVar(&s.profile, "profile", "", "directory for CPU profiles of muster, which then runs slower")
	jobs := flag.String("jobs", "", "regular expression that selects jobs")
	systems := flag.String("systems", "", "regular expression that selects servers")
	conns := flag.String("connections", "1,16,64", "numbers of connections")
	audiences := flag.String("watchers", "1000,8000", "numbers of watchers; muster admits half of ulimit -n")
	flag.DurationVar(&s.rest, "rest", time.Minute, "how long 1,000 idle watchers are measured; 0 skips that")
	flag.Parse()
	s.jobs, s.systems = regexp.MustCompile(*jobs), regexp.MustCompile(*systems)
	s.conns, s.audiences = parseNumbers(*conns), parseNumbers(*audiences)
	return s
}

func parseNumbers(list string) (numbers []int) {
	for text := range strings.SplitSeq(list, ",") {
		numbers = append(numbers, must(strconv.Atoi(text)))
	}
	return numbers
}

// must ends the measurement at the first error: a figure of a run with errors means nothing.
func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Panic(err) // the servers end with this process
	}
}

func main() {
	if os.Getenv(listenEnv) != "" {
		sendListener()
		return
	}
	s := parseFlags()
	check(errors.Join(os.Unsetenv("GOGC"), os.Unsetenv("GOMEMLIMIT"))) // the servers have their defaults
	if dir := os.Getenv(containersEnv); dir != "" {
		measureContainers(s, dir)
		return
	}
	results := &table{}
	for round := range s.rounds {
		for _, sys := range []system{&muster{}, &muster{overHTTP: true}, &etcd{}, &nats{}, &consul{}} {
			if !s.systems.MatchString(sys.name()) {
				continue
			}
			fmt.Fprintf(os.Stderr, "round %d of %d: %s\n", round+1, s.rounds, sys.name())
			(&turn{settings: s, system: sys, results: results}).run()
		}
	}
	results.print(os.Stdout)
	if slices.ContainsFunc([]string{"launch", "ephemeral", "outage", "build", "log", "checked"}, s.jobs.MatchString) {
		runContainersIsolated()
	}
}
