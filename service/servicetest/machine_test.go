package servicetest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/store"
)

// edit appends a text to a row, or deletes the row if there is no text.
type edit struct{ Key, Text string }

func edits() []edit {
	return []edit{{"a", "1"}, {"b", "2"}, {"a", "3"}, {"c", "4"}, {"c", "5"}, {"b", ""}}
}

// tables is the content of a database.
type tables struct {
	Rows    map[string]string
	Records map[string][]byte
}

// fileMachine is a Durable machine that replaces one file in each transaction. It is correct unless it has a bug.
// Without a bug or a quirk, it forgets the transactions that no Sync has followed.
type fileMachine struct {
	bug       string
	file      string
	stored    tables
	committed map[string]string
	rows      map[string]string // with the uncommitted changes
	commits   int
	buffer    bytes.Buffer
	views     sync.RWMutex
}

func openFileMachine(dir, bug string) (*fileMachine, error) {
	m := &fileMachine{bug: bug, file: filepath.Join(dir, "db"), stored: tables{map[string]string{}, map[string][]byte{}}}
	raw, err := os.ReadFile(m.file)
	if err == nil {
		err = json.Unmarshal(raw, &m.stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	m.rows = maps.Clone(m.stored.Rows)
	m.committed = maps.Clone(m.rows)
	return m, nil
}

func (m *fileMachine) write() error {
	raw, _ := json.Marshal(m.stored)
	if m.bug == "file overwritten in place" {
		return os.WriteFile(m.file, raw, 0o600)
	}
	return errors.Join(os.WriteFile(m.file+".new", raw, 0o600), os.Rename(m.file+".new", m.file))
}

func (m *fileMachine) writeRows() error {
	m.stored.Rows = maps.Clone(m.rows)
	return m.write()
}

func (m *fileMachine) Apply(_ context.Context, _ uint64, e edit) (struct{}, error) {
	old := m.rows[e.Key]
	switch m.bug {
	case "reads committed rows":
		old = m.committed[e.Key]
	case "reads the clock":
		old += time.Now().String()
	case "reads the clock in seconds":
		old += fmt.Sprint(time.Now().Unix())
	}
	m.rows[e.Key] = old + e.Text
	if e.Text == "" {
		delete(m.rows, e.Key)
	}
	if m.bug == "autocommit" || m.bug == "deletes at once" && e.Text == "" {
		return struct{}{}, m.writeRows()
	}
	return struct{}{}, nil
}

func (m *fileMachine) Commit(_ context.Context, records []store.Op) (err error) {
	m.views.Lock()
	defer m.views.Unlock()
	m.commits++
	m.committed = maps.Clone(m.rows)
	if m.bug == "rows first" || m.bug == "large commits split" && len(records) > 3 {
		err = m.writeRows()
	}
	for _, op := range records {
		if op.Delete {
			delete(m.stored.Records, string(op.Key))
		} else {
			m.stored.Records[string(op.Key)] = op.Value
		}
	}
	switch m.bug {
	case "records first":
		err = m.write()
	case "records first, on another goroutine":
		var writer sync.WaitGroup
		writer.Go(func() { err = m.write() })
		writer.Wait()
	case "stores nothing":
		return nil
	case "", "Sync does nothing":
		m.stored.Rows = maps.Clone(m.rows)
		return nil
	}
	return errors.Join(err, m.writeRows())
}

func (m *fileMachine) Records(context.Context) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		for key, value := range m.stored.Records {
			if !yield(store.Entry{Key: []byte(key), Value: value}, nil) {
				return
			}
		}
	}
}

func (m *fileMachine) Sync(context.Context) error {
	switch m.bug {
	case "":
		return m.write()
	case "Sync flushes everything":
		return m.writeRows()
	}
	return nil
}

type lockedView struct {
	service.ViewFunc
	lock *sync.RWMutex
}

func (v lockedView) Release() { v.lock.RUnlock() }

func (m *fileMachine) OpenSnapshot(context.Context) (service.View, error) {
	if m.bug == "none, but the empty state has no snapshot" && len(m.committed) == 0 {
		return nil, errors.New("nothing to save")
	}
	live := service.ViewFunc(func(w io.Writer) error { return json.NewEncoder(w).Encode(m.committed) })
	saved := new(bytes.Buffer)
	if m.bug == "views share a buffer" {
		saved = &m.buffer
		saved.Reset()
	}
	err := live(saved)
	switch m.bug { // a restore ignores what follows the rows
	case "view reads at Save":
		return live, nil
	case "none, but a view blocks Commit":
		m.views.RLock()
		return lockedView{live, &m.views}, nil
	case "saves in map order":
		for key := range m.rows {
			saved.WriteString(key)
		}
	case "saves a transaction number":
		fmt.Fprint(saved, m.commits)
	case "saves the process ID":
		fmt.Fprint(saved, os.Getpid())
	case "saves the time":
		fmt.Fprint(saved, time.Now().Unix())
	}
	return service.ViewFunc(func(w io.Writer) error {
		if m.bug == "view sees the open transaction" && !maps.Equal(m.rows, m.committed) {
			return json.NewEncoder(w).Encode(m.rows)
		}
		_, err := w.Write(saved.Bytes())
		return err
	}), err
}

func (m *fileMachine) RestoreSnapshot(_ context.Context, r io.Reader) error {
	if m.bug == "staging directory stays" {
		if err := os.Mkdir(m.file+".staging", 0o700); err != nil {
			return err
		}
		defer os.Remove(m.file + ".staging")
	}
	maps.DeleteFunc(m.rows, func(key, _ string) bool {
		kept := m.bug == "restore merges" || m.bug == "restore keeps one table" && strings.HasPrefix(key, "c")
		return !kept
	})
	if err := json.NewDecoder(r).Decode(&m.rows); err != nil {
		return err
	}
	if m.bug == "staged rows stay" {
		staged, _ := os.ReadFile(m.file + ".staging")
		_ = json.Unmarshal(staged, &m.rows)
		staged, _ = json.Marshal(m.rows)
		return errors.Join(os.WriteFile(m.file+".staging", staged, 0o600), os.Remove(m.file+".staging"))
	}
	if m.bug == "restore drops a row" {
		delete(m.rows, "b")
	}
	return nil
}
