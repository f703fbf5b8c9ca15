package composefile_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// loadWithServer loads a service with a further line. The server has PW and EMPTY, and .env comes from a pipe.
func loadWithServer(t *testing.T, line string) *composefile.Files {
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	_, _ = write.WriteString("PW=local\nEMPTY=local\nURL=u:${PW}@db\n")
	_ = write.Close()
	text := "x-base: &base {A: $PW}\nsecrets: {pw: {environment: PW}}\nservices:\n web:\n  image: web\n  " + line
	source, err := composefile.Source{
		Dir:       t.TempDir(),
		Files:     []composefile.File{{Name: "compose.yaml", Content: []byte(text)}},
		EnvFiles:  []composefile.File{{Name: fmt.Sprint("/dev/fd/", read.Fd())}},
		LookupEnv: func(name string) (string, bool) { return "shell", name == "PW" },
	}.WithServerVariables(func(string) (*model.ProjectVariables, error) {
		return &model.ProjectVariables{Variables: []model.ProjectVariable{{Name: "PW"}, {Name: "EMPTY", Empty: true}}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return composefile.Load(t.Context(), source)
}

func TestServerVariables_Win(t *testing.T) {
	for line, want := range map[string]string{
		`environment: *base`:                            "map[A:{{muster.env:PW}}]",
		`environment: [PW]`:                             "map[PW:{{muster.env:PW}}]",
		`environment: [A=$URL]`:                         "map[A:u:{{muster.env:PW}}@db]",
		`environment: {A: "${EMPTY:-d}${EMPTY-e}$$PW"}`: "map[A:d$PW]",
		`env_file: ./.env`:                              "map[EMPTY: PW:{{muster.env:PW}}]",
		"env_file: .env\n  environment: [PW=own]":       "map[EMPTY: PW:own]",
		`command: serve ${PW:+--login}`:                 "map[]",
	} {
		f := loadWithServer(t, line)
		if f.Refusals() > 0 {
			t.Errorf("%s: %v", line, f.Findings())
		} else if got := fmt.Sprint(f.Project.Services["web"].Environment.ToMapping()); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestServerVariables_AreRefusedElsewhere(t *testing.T) {
	for line, number := range map[string]int{
		`command: serve $URL`:                  6,
		`ports: ["$PW:80"]`:                    6,
		`labels: *base`:                        1,
		`env_file: $PW`:                        6,
		`healthcheck: {test: "check ${PW:?}"}`: 6,
		`build: {args: [PW]}`:                  6,
		`build: {secrets: [pw]}`:               6,
		`x-muster: {hosts: [$PW]}`:             6,
	} {
		got := fmt.Sprint(loadWithServer(t, line).Findings())
		if !strings.Contains(got, fmt.Sprintf("yaml:%d: refused", number)) || !strings.Contains(got, "PW is on the") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestParseEnv(t *testing.T) {
	for text, want := range map[string]string{
		"": "map[] <nil>",
		"\ufeffexport A='p$w' # note\r\nB=\"$A\r\nx\"\r\n": "map[A:p$w B:p$w\nx] <nil>",
		"A=1\nB=hush$hush": "line 2: a $ begins",
		"A=1\nB='hush":     "line 2: the quote",
	} {
		env, err := composefile.ParseEnv(text)
		if got := fmt.Sprint(env, " ", err); !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
