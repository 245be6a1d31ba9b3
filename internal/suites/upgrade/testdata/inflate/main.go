// Command inflate rewrites zip files without compression. apidiff compresses each package alone,
// although they repeat each other's types, so xz does better on an inflated file.
package main

import (
	"archive/zip"
	"bytes"
	"io"
	"log"
	"os"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	for _, path := range os.Args[1:] {
		var inflated bytes.Buffer
		in := must(zip.OpenReader(path))
		out := zip.NewWriter(&inflated)
		must(0, out.SetComment(in.Comment))
		for _, file := range in.File {
			header := &zip.FileHeader{Name: file.Name, Comment: file.Comment, Method: zip.Store}
			must(io.Copy(must(out.CreateHeader(header)), must(file.Open())))
		}
		must(0, in.Close())
		must(0, out.Close())
		must(0, os.WriteFile(path, inflated.Bytes(), 0o644))
	}
}
