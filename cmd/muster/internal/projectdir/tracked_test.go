package projectdir_test

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestOnceTracked(t *testing.T) {
	tier.Require(t, tier.Quick, "git")
	dir := t.TempDir()
	git := exec.Command("sh", "-ec", `commit() { git add -A; git -c user.name=u -c user.email=u@shop.test commit -m x; }
		mkdir -p full/html/d plain; cd full; git init; touch html/d/page html/now-ignored; commit
		rm -r html; echo now-ignored >.gitignore; commit; git clone --depth 1 file://$PWD ../shallow`)
	git.Dir = dir
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for checkout, want := range map[string]string{"full": "[d/page marked]", "shallow": "[marked]", "plain": "[]"} {
		deleted := map[string]bool{"d/page": false, "never": false, "marked": true, "now-ignored": true}
		got := projectdir.OnceTracked(t.Context(), dir+"/"+checkout+"/html", deleted)
		if slices.Sort(got); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", checkout, got, want)
		}
	}
}
