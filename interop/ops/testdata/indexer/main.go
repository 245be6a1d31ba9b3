// Command indexer is like client/indexer.mjs, but stores only its last block. Arguments: a node's URL and a file.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"time"

	"github.com/synodkit/synod/node/kvledger/client"
)

func main() {
	if err := index(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func index(url, file string) error {
	var last client.Block
	stored, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(stored, &last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c, err := client.New(url)
	if err != nil {
		return err
	}
	defer c.Close()
	c.RetryFor = 15 * time.Second
	for b, err := range c.BlocksAfter(context.Background(), last) {
		if err != nil {
			return err
		}
		if err := store(file, client.Block{Height: b.Height, Hash: b.Hash, Time: b.Time}); err != nil {
			return err
		}
		fmt.Println(b.Height)
	}
	return nil
}

func store(file string, b client.Block) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
