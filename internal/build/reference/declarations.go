package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
)

var upperCaseWord = regexp.MustCompile(`^[A-Z][A-Z0-9_]+$`)

// constant is a string constant whose value has the form of a code.
type constant struct {
	name, typeName, value string
	comment, groupComment string // each on one line
}

// declarationSet has the declarations of Go files from which codes.md is generated.
type declarationSet struct {
	constants []constant
	functions map[string]*ast.FuncDecl // by PACKAGE.NAME
}

// readDeclarations parses the Go files in and below folders of root, without tests.
func readDeclarations(root string, folders ...string) (*declarationSet, error) {
	d := &declarationSet{functions: map[string]*ast.FuncDecl{}}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		return d.addFile(path)
	}
	for _, folder := range folders {
		if err := filepath.WalkDir(filepath.Join(root, folder), visit); err != nil {
			return nil, err
		}
	}
	return d, nil
}

func (d *declarationSet) addFile(path string) error {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, declaration := range file.Decls {
		switch declaration := declaration.(type) {
		case *ast.FuncDecl:
			d.functions[file.Name.Name+"."+declaration.Name.Name] = declaration
		case *ast.GenDecl:
			if declaration.Tok == token.CONST {
				d.addConstants(declaration)
			}
		}
	}
	return nil
}

func (d *declarationSet) addConstants(group *ast.GenDecl) {
	for _, spec := range group.Specs {
		v := spec.(*ast.ValueSpec)
		if len(v.Values) != 1 || !upperCaseWord.MatchString(text(v.Values[0])) {
			continue
		}
		comment := cmp.Or(v.Doc, v.Comment)
		if !group.Lparen.IsValid() {
			comment = cmp.Or(group.Doc, v.Comment)
		}
		d.constants = append(d.constants, constant{
			name:         v.Names[0].Name,
			typeName:     typeName(v.Type),
			value:        text(v.Values[0]),
			comment:      oneLine(comment),
			groupComment: oneLine(group.Doc),
		})
	}
}

// typeName returns the name of a type without its package, or "".
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func oneLine(comment *ast.CommentGroup) string {
	return strings.Join(strings.Fields(comment.Text()), " ")
}
