package imagebuild

import (
	"cmp"
	"runtime"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// choosePlatform makes a build one for the nodes, unless it has a platform.
func (b *Build) choosePlatform(nodes []*client.Node) {
	if slices.ContainsFunc(b.Extra, func(arg string) bool { return strings.HasPrefix(arg, "--platform") }) {
		return
	}
	if b.platform = cmp.Or(b.platform, commonPlatform(nodes)); b.platform == "" {
		return
	}
	// Docker takes its default from this variable, which people set for other projects.
	b.env = append(slices.Clip(b.env), "DOCKER_DEFAULT_PLATFORM="+b.platform)
	if b.platform != "linux/"+runtime.GOARCH { // the default of all builders
		b.Extra = append([]string{"--platform=" + b.platform}, b.Extra...)
	}
}

func (b *Build) hasSeveralPlatforms() bool {
	var platforms []string
	for i, arg := range b.Extra {
		isValue := i > 0 && b.Extra[i-1] == "--platform"
		if isValue || strings.HasPrefix(arg, "--platform=") {
			platforms = append(platforms, strings.Split(arg, ",")...)
		}
	}
	return len(platforms) > 1
}

// commonPlatform returns the platform of most nodes, or "".
func commonPlatform(nodes []*client.Node) (platform string) {
	counts := map[string]int{}
	for _, n := range nodes {
		if n.Status == model.Pruned {
			continue
		}
		if architecture := (&model.Node{Features: n.Features}).Architecture(); architecture != "" {
			name := "linux/" + architecture
			if counts[name]++; counts[name] > counts[platform] {
				platform = name
			}
		}
	}
	return platform
}
