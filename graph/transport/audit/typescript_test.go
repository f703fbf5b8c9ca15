package audit_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// typedScalars compiles only if both generators give scalars their types, and not `any`.
const typedScalars = `
import type { Instance } from './__generated__/muster.ts';
import type { WatchSubscription } from './__generated__/operations.ts';
import type { instancesQuery$data } from './__generated__/instancesQuery.graphql.ts';
export const right = (i: Instance): [number, string, string] => [i.revision, i.createdAt, i.labels.zone];
// @ts-expect-error
export const wrong = (i: Instance): string => i.revision;
// @ts-expect-error
export const wrongInOperation = (s: WatchSubscription): number => s.healthChanges.at;
// @ts-expect-error
export const wrongInRelay = (d: instancesQuery$data): number => d.instances!.nodes[0].labels.zone;
`

// The TypeScript example builds with the real generators, which take about 250 MB, has typed scalars, and lists the
// instances.
func TestExample_TypeScript(t *testing.T) {
	tier.Require(t, tier.All, "node", "npm", tier.Internet)
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "sh", "-ec", `
		cp --parents schema.graphqls graph/schema/* examples/*.graphql examples/typescript/*.* "$0"
		cd "$0/examples/typescript"
		printf %s "$1" >scalars.ts
		npm ci --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error
		npm run build
		npm run build # finds the output of the first build`, dir, typedScalars)
	build.Dir = "../../.."
	build.Stdout, build.Stderr = t.Output(), t.Output()
	check(t, build.Run())

	s := serve(t)
	for _, name := range []string{"old", "new"} {
		in := model.LaunchInstanceInput{Type: model.Nano, Name: name, Queue: true, Labels: model.Map{"zone": "a"}}
		_, err := s.api.LaunchInstance(t.Context(), in)
		check(t, err)
	}
	// Relay also prints a warning if two types share a record.
	const want = "i-2 new WARNING { zone: 'a' }\ni-1 old WARNING { zone: 'a' }\n"
	if out := node(t, filepath.Join(dir, "examples/typescript/instances.ts"), s.http); out != want {
		t.Errorf("got\n%swant\n%s", out, want)
	}
}
