package scrapelist

import (
	"strconv"

	"github.com/muster-cloud/muster/model"
)

const (
	// Protocol makes an entry a target.
	Protocol = "prometheus"
	// LabelKeyPrefix begins the key of a target that is derived from the labels of an app, and is not in the feed.
	LabelKeyPrefix = "labels:"
	// ScrapeLabel makes the replicas of an app targets, and PortLabel names their port.
	ScrapeLabel, PortLabel = annotationScrape, "prometheus.io/port"
)

// IsRequested reports whether the labels of an app ask for targets.
func IsRequested(labels model.Map) bool { return labels[ScrapeLabel] == "true" }

// PortOf returns the port that the labels name, or appPort if they name none. It returns 0 for an invalid label.
func PortOf(labels model.Map, appPort int) int {
	if labels[PortLabel] == "" {
		return max(appPort, 0)
	}
	port, err := strconv.ParseUint(labels[PortLabel], 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// AnnotationsOf returns those labels of an app that say how it is scraped.
func AnnotationsOf(labels model.Map) model.Map {
	annotations := model.Map{}
	for _, name := range []string{annotationScrape, annotationPath, annotationScheme} {
		if labels[name] != "" {
			annotations[name] = labels[name]
		}
	}
	return annotations
}
