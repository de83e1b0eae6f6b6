// Command assertlint rejects assertions whose failure message would not say which value was tested (their subject). It also rejects check.Field
// paths that match no field. Its arguments are package patterns.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

const (
	checkPackagePrefix = "github.com/service-conformance/conformance/framework/check."
	gomegaPath         = "github.com/onsi/gomega"
)

func main() {
	problems, err := lint(os.Args[1:]...)
	if err != nil {
		problems = append(problems, "assertlint: "+err.Error())
	}
	if len(problems) > 0 {
		fmt.Fprintln(os.Stderr, strings.Join(problems, "\n"))
		os.Exit(1)
	}
}

func lint(patterns ...string) (problems []string, _ error) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 || len(loaded) == 0 {
		return nil, errors.New("the packages are missing or do not compile")
	}
	for _, p := range loaded {
		for _, file := range p.Syntax {
			for node := range ast.Preorder(file) {
				if call, ok := node.(*ast.CallExpr); ok {
					if problem := lintCall(p.TypesInfo, call); problem != "" {
						problems = append(problems, fmt.Sprintf("%s: %s", p.Fset.Position(call.Pos()), problem))
					}
				}
			}
		}
	}
	return problems, nil
}

func calleeName(info *types.Info, e ast.Expr) string {
	if call, ok := e.(*ast.CallExpr); ok {
		if f, ok := typeutil.Callee(info, call).(*types.Func); ok {
			return f.FullName()
		}
	}
	return ""
}

func lintCall(info *types.Info, call *ast.CallExpr) string {
	switch name := calleeName(info, call); {
	case name == "github.com/onsi/ginkgo/v2.Fail":
		return "this failure has no subject: call the method of check.As(...) instead"
	case name == checkPackagePrefix+"Field":
		if path, ok := stringConstant(info, call.Args[1]); !ok || !hasField(info.TypeOf(call.Args[0]), path) || strings.Count(path, "%d") != len(call.Args)-2 {
			return "the path must be a constant that names a field as the API does, with one argument for each [%d]"
		}
	case strings.HasPrefix(name, "("+gomegaPath+"/types.AsyncAssertion).") && info.TypeOf(call) == types.Typ[types.Bool]:
		if calleeName(info, call.Args[0]) != "(*"+checkPackagePrefix+"Subject).Matching" {
			return "this assertion has no subject: use check.Converge, or wrap the matcher in check.As(...).Matching"
		}
	case strings.HasPrefix(name, "("+gomegaPath+"/types.Assertion).") && info.TypeOf(call) == types.Typ[types.Bool]:
		if expect, ok := call.Fun.(*ast.SelectorExpr).X.(*ast.CallExpr); (!ok || !hasSubject(info, expect, call.Args[0])) && !hasLiteralDescription(info, call.Args[1:]) {
			return "this assertion has no subject: read the value with check.Field, or pass check.As(...) after it"
		}
	}
	return ""
}

// hasSubject reports whether the arguments of an Expect call, or its matcher, tell the failure message which value is being tested.
func hasSubject(info *types.Info, expect *ast.CallExpr, matcher ast.Expr) bool {
	return calleeName(info, matcher) == gomegaPath+".HaveField" || slices.ContainsFunc(expect.Args, func(arg ast.Expr) bool {
		t := info.TypeOf(arg)
		if results, ok := t.(*types.Tuple); ok {
			t = results.At(1).Type()
		}
		return slices.Contains([]string{"*" + checkPackagePrefix + "Subject", checkPackagePrefix + "Response"}, t.String()) || info.TypeOf(arg).String() == "error"
	})
}

// literalWordPattern matches a word in a format string that is not part of a formatting verb such as %s.
var literalWordPattern = regexp.MustCompile(`(^|[^%\w])[A-Za-z]{2}`)

// hasLiteralDescription reports whether an assertion has a description that contains words, and not only formatting verbs.
func hasLiteralDescription(info *types.Info, description []ast.Expr) bool {
	if len(description) == 0 {
		return false
	}
	format, _ := stringConstant(info, description[0])
	return literalWordPattern.MatchString(format)
}

func stringConstant(info *types.Info, e ast.Expr) (string, bool) {
	if value := info.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value), true
	}
	return "", false
}

// hasField reports whether type t contains a field at a JSON path such as "spec.ports[0].port".
func hasField(t types.Type, path string) bool {
	path = strings.TrimPrefix(path, ".")
	if path == "" {
		return true
	}
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return hasField(t.Elem(), path)
	case *types.Slice:
		rest := leadingIndexPattern.ReplaceAllString(path, "")
		return rest != path && hasField(t.Elem(), rest)
	case *types.Struct:
		end := strings.IndexAny(path+".", ".[")
		for i := range t.NumFields() {
			name, _, _ := strings.Cut(reflect.StructTag(t.Tag(i)).Get("json"), ",")
			if f := t.Field(i); name == path[:end] && hasField(f.Type(), path[end:]) || name == "" && f.Embedded() && hasField(f.Type(), path) {
				return true
			}
		}
	}
	return false
}

var leadingIndexPattern = regexp.MustCompile(`^\[(\d+|%d)\]`)
