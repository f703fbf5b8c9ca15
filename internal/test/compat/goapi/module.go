package goapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Module gives access to the types of a compiled Go module.
type Module struct {
	Path      string
	dir       string
	packages  []string // sorted import paths of the module's packages, without commands
	files     *token.FileSet
	importer  types.Importer
	forUsers  []string
	generated map[string]bool // by file name
}

// listed holds the output of `go list` for a package.
type listed struct {
	ImportPath, Name, Export string
	Module                   *struct {
		Path string
		Main bool
	}
}

// Load compiles the module in dir and reads the types of its packages. forUsers names the folders, relative to dir, that
// are meant for other modules: they are expected to grow, and their generated code is promised too.
func Load(dir string, forUsers ...string) (*Module, error) {
	list := exec.Command("go", "list", "-trimpath", "-export", "-deps", "-json=ImportPath,Name,Export,Module", "./...")
	list.Dir = dir
	var complaints bytes.Buffer
	list.Stderr = &complaints
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("compile %s: %w\n%s", dir, err, complaints.Bytes())
	}
	m := &Module{
		dir:       dir,
		files:     token.NewFileSet(),
		forUsers:  forUsers,
		generated: map[string]bool{},
	}
	exports := map[string]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the answer of go list: %w", err)
		}
		exports[p.ImportPath] = p.Export
		if p.Module != nil && p.Module.Main && p.Name != "main" {
			m.Path = p.Module.Path
			m.packages = append(m.packages, p.ImportPath)
		}
	}
	slices.Sort(m.packages)
	m.importer = importer.ForCompiler(m.files, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("%s is not among the packages of %s", path, m.Path)
		}
		return os.Open(exports[path])
	})
	return m, nil
}

// owns reports whether a package belongs to the module.
func (m *Module) owns(path string) bool { return path == m.Path || strings.HasPrefix(path, m.Path+"/") }

// isInternal reports whether only the module itself can import a package.
func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// isForUsers reports whether a package is in one of the folders that were given to Load.
func (m *Module) isForUsers(path string) bool {
	return !isInternal(path) && slices.ContainsFunc(m.forUsers, func(folder string) bool {
		return strings.HasPrefix(path+"/", m.Path+"/"+folder+"/")
	})
}

// isPromised reports whether the content of a declaration is a promise by itself.
func (m *Module) isPromised(object types.Object) bool {
	return m.isForUsers(pathOf(object)) || !m.isGenerated(object)
}

// isOperationText reports whether an object is the text of a generated GraphQL operation, which may gain fields.
func (m *Module) isOperationText(object types.Object) bool {
	_, isConst := object.(*types.Const)
	return isConst && strings.HasSuffix(object.Name(), "_Operation") && m.isGenerated(object)
}

// isGenerated reports whether an object is declared in a generated file.
func (m *Module) isGenerated(object types.Object) bool {
	name := m.files.Position(object.Pos()).Filename
	if _, ok := m.generated[name]; !ok {
		// With -trimpath, the name of a file begins with the path of its module.
		m.generated[name] = isGeneratedFile(filepath.Join(m.dir, strings.TrimPrefix(name, m.Path)))
	}
	return m.generated[name]
}

// isGeneratedFile reports whether the standard comment for generated files stands above the package clause.
func isGeneratedFile(name string) bool {
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	for lines := bufio.NewScanner(file); lines.Scan() && !strings.HasPrefix(lines.Text(), "package "); {
		if strings.HasPrefix(lines.Text(), "// Code generated ") && strings.HasSuffix(lines.Text(), " DO NOT EDIT.") {
			return true
		}
	}
	return false
}
