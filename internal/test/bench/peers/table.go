package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// table collects the figures of all rounds.
type table struct {
	jobs, systems []string
	cells         map[[2]string]*cell
}

// cell has two figures of a job and a server, from each round.
type cell struct {
	format        string
	first, second []float64
}

func (t *table) add(job, system, format string, first, second float64) {
	if !slices.Contains(t.jobs, job) {
		t.jobs = append(t.jobs, job)
	}
	if !slices.Contains(t.systems, system) {
		t.systems = append(t.systems, system)
	}
	if t.cells == nil {
		t.cells = map[[2]string]*cell{}
	}
	key := [2]string{job, system}
	if t.cells[key] == nil {
		t.cells[key] = &cell{format: format}
	}
	c := t.cells[key]
	c.first, c.second = append(c.first, first), append(c.second, second)
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// print writes the medians as Markdown.
func (t *table) print(w io.Writer) {
	if len(t.jobs) == 0 {
		return
	}
	fmt.Fprintf(w, "\n| job | %s |\n|---|%s\n",
		strings.Join(t.systems, " | "), strings.Repeat("--:|", len(t.systems)))
	for _, job := range t.jobs {
		fmt.Fprint(w, "| ", job)
		for _, system := range t.systems {
			text := "–"
			if c := t.cells[[2]string{job, system}]; c != nil {
				text = fmt.Sprintf(c.format, median(c.first), median(c.second))
			}
			fmt.Fprint(w, " | ", text)
		}
		fmt.Fprintln(w, " |")
	}
}
