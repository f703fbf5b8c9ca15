package compose

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// NoteImageVolumes notes the mounts above a VOLUME of their image. Docker puts an anonymous volume there, so a mount
// that is moved from Docker lacks that data. stored returns the VOLUME paths of an image of the cluster, if known.
func (p *Project) NoteImageVolumes(stored func(image string) []string) {
	for _, s := range p.Services {
		if len(s.App.Volumes) == 0 {
			continue
		}
		declared := stored(orZero(s.App.Image))
		if len(declared) == 0 {
			declared = s.guessImageVolumes()
		}
		for _, dir := range declared {
			s.noteMountAbove(cleanPath(dir))
		}
	}
}

func (s *Service) noteMountAbove(dir string) {
	innermost := ""
	for _, m := range slices.Concat(s.App.Volumes, s.App.Runtime.FileMountPoints()) {
		if model.Within(dir, m.Path) && len(m.Path) > len(innermost) {
			innermost = m.Path
		}
	}
	if innermost != "" && innermost != dir && !slices.Contains(s.App.TemporaryVolumes, dir) {
		s.note(s.key("volumes", innermost), "this mount also holds the image's VOLUME %s, "+
			"which Docker keeps in an anonymous volume; if you move from Docker, copy the data from that volume", dir)
	}
}

// guessImageVolumes returns the VOLUME paths that are known without the image.
func (s *Service) guessImageVolumes() (dirs []string) {
	b := s.Image.Build
	if b == nil {
		return wellKnownVolumes(s.Image.Reference)
	}
	text := []byte(b.Inline)
	if b.Inline == "" { // the build reports an error
		text, _ = s.project.Files.ReadFile(cmp.Or(b.Dockerfile, b.Context+"/Dockerfile"), composefile.MaxFileBytes)
	}
	for line := range strings.Lines(string(text)) {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n[],\"", r) })
		switch {
		case len(words) < 2:
		case strings.EqualFold(words[0], "FROM"):
			dirs = wellKnownVolumes(words[1])
		case strings.EqualFold(words[0], "VOLUME"):
			dirs = append(dirs, words[1:]...)
		}
	}
	return dirs
}

// wellKnownVolumes returns the data directories of the images whose parent directory is often mounted by mistake.
func wellKnownVolumes(reference string) []string {
	name, tag, _ := strings.Cut(path.Base(reference), ":")
	switch name {
	case "postgres", "postgis":
		const movedIn = 18 // the VOLUME is /var/lib/postgresql from this version on
		var major int
		if _, err := fmt.Sscanf(tag, "%d", &major); err == nil && major < movedIn {
			return []string{"/var/lib/postgresql/data"}
		}
	case "mysql", "mariadb":
		return []string{"/var/lib/mysql"}
	case "mongo":
		return []string{"/data/db"}
	case "wordpress", "nextcloud":
		return []string{"/var/www/html"}
	case "ghost":
		return []string{"/var/lib/ghost/content"}
	}
	return nil
}
