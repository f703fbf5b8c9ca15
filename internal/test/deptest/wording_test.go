package deptest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	foreignText = "the text is that of another program or a library"
	fileFormat  = "the words are a part of a file format"
	rewording   = "it rewords advice for its reader, and decides nothing"
	ownConstant = "writer and reader share a constant in one process"
)

// readsWording lists who may look into a message: a folder, a file, or FILE:NAME for one declaration.
var readsWording = map[string]string{
	"model/older_text.go": "the sentences of older versions have no code",

	"server/platform/alerts/quoted_log.go": "older agents report the end of a process and its log as one text",

	"agent/internal/restic/complaints.go":                     foreignText,
	"agent/nspawn/internal/machine/console.go":                foreignText,
	"cmd/muster/internal/attach/copy.go:runTool":              foreignText,
	"cmd/muster/internal/remote/tunnel.go:explainFailure":     foreignText,
	"cmd/muster/internal/remote/step_error.go:FoundNoMachine": foreignText,
	"internal/backup/fault.go":                                foreignText,
	"cmd/muster/internal/yamlfile/syntax.go":                  foreignText,
	"internal/compose/composefile":                            foreignText,
	"internal/feed/natsd/natsd.go:storeFailure":               foreignText,
	"internal/notify/sender/mail.go":                          foreignText,
	"internal/image/oci/registry_error.go":                    foreignText,
	"internal/text/crashlog":                                  foreignText,
	"registration/refusal.go":                                 foreignText,
	"server/health/explain/cluster.go:dialed":                 foreignText,
	"server/health/explain/cluster.go:feed":                   foreignText,
	"server/health/explain/service.go:listened":               foreignText,

	"internal/volume/upload/verify.go:Verify": fileFormat,

	"cmd/muster/internal/daemon/join.go:explain":              rewording,
	"cmd/muster/internal/exit/advice.go":                      rewording,
	"cmd/muster/internal/kit/endpoint.go:ExplainError":        rewording,
	"cmd/muster/internal/spec/input_error.go:ExplainError":    rewording,
	"cmd/muster/internal/volume/volume.go:finishVolume":       rewording,
	"graph/internal/composeapply/plan.go:withoutFlags":        rewording,
	"internal/text/envfile/pasted.go:ParsePasted":             rewording,
	"server/platform/apps/step.go:failRollout":                rewording,
	"server/core/nodesync/service_report.go:withMemoryAdvice": rewording,
	"server/resources/volumes/advice.go:WithComposeAdvice":    rewording,

	"cmd/muster/internal/app/address.go:printAddresses": ownConstant,
	"server/core/discovery/stability.go:trackStability": ownConstant,
	"server/resources/hosts/survey.go:newSurvey":        ownConstant,

	"model/error_values.go":                                         "it finds quotation marks and numbers, and no words",
	"agent/check/listeners.go":                                      "it admits only known words, because other output can have secrets",
	"model/port_input.go:PortCheckAdvice":                           "the output of a check has no code",
	"internal/compose/risk.go:isServed":                             "a plan has the settings of a host only as text",
	"cmd/muster/internal/stack/plan.go:describeNewApp":              "a plan has the settings of a host only as text",
	"internal/image/oci/registry.go":                                "it retries by the texts of the network and of package oci",
	"server/platform/data/backups/backup_task.go:hideCommandOutput": "older agents mark a command's output with these words",
}

var (
	searches    = regexp.MustCompile(`^(Contains|Has(Pre|Suf)fix|Cut(Prefix|Suffix)?|(Last)?Index|EqualFold|Replace(All)?)$`)
	findsInText = regexp.MustCompile(`^(Match|Find|ReplaceAll)\w*String`)
	messageName = regexp.MustCompile(`(?i)(reason|message|failure|refusal|summary|because)$|^(why|Error)$`)
	oneWord     = regexp.MustCompile(`[a-z]{3}`)
	twoWords    = regexp.MustCompile(`[a-z]{2},? [a-z]{2}`)
)

// wordingCheck finds decisions by wording. It has the values of the string constants, by their names.
type wordingCheck map[string]string

func (c wordingCheck) addConstants(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST {
			for _, spec := range d.Specs {
				if v := spec.(*ast.ValueSpec); v.Type == nil && len(v.Values) == 1 && v.Names[0].Name != "reason" {
					c[file.Name.Name+"."+v.Names[0].Name] = c.textOf(file, v.Values[0])
				}
			}
		}
		return true
	})
}

// textOf returns the constant parts of a string.
func (c wordingCheck) textOf(file *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return c.textOf(file, e.X) + c.textOf(file, e.Y)
	case *ast.Ident:
		return c[file.Name.Name+"."+e.Name]
	case *ast.SelectorExpr:
		if pkg, ok := e.X.(*ast.Ident); ok {
			return c[pkg.Name+"."+e.Sel.Name]
		}
	}
	return ""
}

func isMessage(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return messageName.MatchString(e.Name)
	case *ast.SelectorExpr:
		return isMessage(e.Sel) || e.Sel.Name == "Text" && isMessage(e.X)
	case *ast.CallExpr:
		return isMessage(e.Fun) || slices.ContainsFunc(e.Args, isMessage)
	}
	return false
}

// reads reports whether a node compares a message with a word, or searches any text for several words.
func (c wordingCheck) reads(file *ast.File, n ast.Node) bool {
	isWord := func(e ast.Expr) bool { return oneWord.MatchString(c.textOf(file, e)) }
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return (n.Op == token.EQL || n.Op == token.NEQ) && (isMessage(n.X) && isWord(n.Y) || isMessage(n.Y) && isWord(n.X))
	case *ast.SwitchStmt:
		return isMessage(n.Tag) && slices.ContainsFunc(n.Body.List, func(s ast.Stmt) bool {
			return slices.ContainsFunc(s.(*ast.CaseClause).List, isWord)
		})
	case *ast.CallExpr:
		switch f, ok := n.Fun.(*ast.SelectorExpr); {
		case !ok || len(n.Args) == 0:
		case searches.MatchString(f.Sel.Name) && len(n.Args) > 1:
			return isMessage(n.Args[0]) && isWord(n.Args[1]) || twoWords.MatchString(c.textOf(file, n.Args[1]))
		case findsInText.MatchString(f.Sel.Name), f.Sel.Name == "Replace" && len(n.Args) == 1:
			return isMessage(n.Args[0])
		case f.Sel.Name == "MustCompile", f.Sel.Name == "Regexp":
			return twoWords.MatchString(c.textOf(file, n.Args[0]))
		}
	}
	return false
}

// readers returns the names of the functions and variables of a file that read wording.
func (c wordingCheck) readers(file *ast.File) (names []string) {
	for _, d := range file.Decls {
		name := ""
		f, isFunc := d.(*ast.FuncDecl)
		if isFunc {
			name = f.Name.Name
		}
		ast.Inspect(d, func(n ast.Node) bool {
			if v, ok := n.(*ast.ValueSpec); ok && !isFunc {
				name = v.Names[0].Name
			}
			if c.reads(file, n) {
				names = append(names, name)
			}
			return true
		})
	}
	return slices.Compact(names)
}

func (c wordingCheck) parse(t *testing.T, path string, source any) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	c.addConstants(file)
	return file
}

func TestWording_DecidesNothing(t *testing.T) {
	forTests := regexp.MustCompile(`_test\.go$|test/|^internal/build/`)
	check, files, used := wordingCheck{}, map[string]*ast.File{}, map[string]bool{}
	eachFile(t, func(path string, data []byte) {
		if isHandWritten(path, data) && !forTests.MatchString(path) {
			files[path] = check.parse(t, path, data)
		}
	})
	for path, file := range files {
		for _, name := range check.readers(file) {
			places := []string{path + ":" + name, path, filepath.Dir(path)}
			if k := slices.IndexFunc(places, func(p string) bool { return readsWording[p] != "" }); k >= 0 {
				used[places[k]] = true
				continue
			}
			t.Errorf("%s reads the wording of a message: ask the state, or give the reason a code in "+
				"model/reason.go. For the text of another program, add a row to readsWording", places[0])
		}
	}
	for place := range readsWording {
		if !used[place] {
			t.Errorf("%s reads no wording: remove its row", place)
		}
	}
}

func TestWording_EachFormIsFound(t *testing.T) {
	for statement, want := range map[string]bool{
		`_ = strings.Contains(a.StatusReason, "cordoned")`:      true,
		`_ = strings.HasPrefix(a.Reason().Text, words)`:         true,
		`_ = strings.Contains(strings.ToLower(reason), "lost")`: true,
		`_ = strings.Contains(x, " for room: ")`:                true,
		`_ = m.Reason == words`:                                 true,
		`_ = pattern.MatchString(err.Error())`:                  true,
		`_ = regexp.MustCompile("lacks the image")`:             true,
		`switch i.StatusReason { case "stopped": }`:             true,
		`_ = a.StatusReason == b.StatusReason || reason != ""`:  false,
		`_, _, _ = strings.Cut(err.Error(), "\n")`:              false,
	} {
		check := wordingCheck{}
		file := check.parse(t, "x.go", "package x\nconst words = `stopped`\nfunc f() {"+statement+"}")
		if found := len(check.readers(file)) > 0; found != want {
			t.Errorf("%s: found is %v", statement, found)
		}
	}
}

func TestWording_ConsoleReadsCodes(t *testing.T) {
	reads := regexp.MustCompile(`(Reason|\.message|\.summary)\.(includes|startsWith|endsWith|match)\(|` +
		`\.(test|exec)\([\w.]*(Reason|\.message|\.summary)\)`)
	eachFile(t, func(path string, data []byte) {
		if strings.HasPrefix(path, "server/console/ui/") && reads.Match(data) {
			t.Errorf("%s reads the wording of a message with %s: select reasonCode", path, reads.Find(data))
		}
	})
}
