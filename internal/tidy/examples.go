package tidy

import (
	"io/fs"
	"path"
)

// exampleModules returns the words of each Go file in the nested modules that
// guides quote. A file that cannot be read is left out, so a quotation from it is reported.
func (t *Tree) exampleModules() (files []string) {
	modules, _ := fs.Glob(t.fsys, "examples/*/go.mod")
	modules = append(modules, "interop/hashicorpraft/go.mod", "interop/abci/sdkapp/go.mod", "interop/libp2p/go.mod")
	for _, module := range modules {
		_ = fs.WalkDir(t.fsys, path.Dir(module), func(name string, _ fs.DirEntry, _ error) error {
			if path.Ext(name) == ".go" {
				src, _ := fs.ReadFile(t.fsys, name)
				files = append(files, words(string(src)))
			}
			return nil
		})
	}
	return files
}
