package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

func (a api) status(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	status, err := stm.Query(ctx, a.Status)
	if err == nil {
		reply(w, http.StatusOK, status)
	}
	return err
}

func (a api) members(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	members, err := stm.Query(ctx, a.Members)
	if err == nil {
		reply(w, http.StatusOK, append([]service.Member{}, members...))
	}
	return err
}

func (a api) changeMembers(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	change, err := parseChange(r)
	if err != nil {
		return err
	}
	// A founder that waits for the others would fail the check, but can remove them. A removal has nothing to
	// catch up on, so a time limit does as well.
	onlyRemoves := len(change.Add)+len(change.AddLearners)+len(change.Promote)+len(change.Demote) == 0
	if onlyRemoves && r.Form.Get("timeout") == "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, removalLimit)
		defer cancel()
	} else if err := a.checkQuorumUnlessTimed(ctx, r); err != nil {
		return err
	}
	if err := a.ChangeMembers(ctx, change); err != nil {
		return err
	}
	return a.members(ctx, w, r)
}

func parseChange(r *http.Request) (change service.MemberChange, _ error) {
	if r.Method == http.MethodDelete {
		return service.MemberChange{Remove: []service.ID{service.ID(r.PathValue("id"))}}, nil
	}
	body, err := readBody(r)
	if err != nil {
		return change, err
	}
	text := transform.NewReader(bytes.NewReader(body), unicode.BOMOverride(transform.Nop)) // as Windows saves a file
	decoder := json.NewDecoder(text)
	decoder.DisallowUnknownFields()
	if err = decoder.Decode(&change); err == nil && decoder.More() {
		err = errors.New("more follows the object")
	}
	if err != nil {
		return change, invalid("expected one JSON object with the lists add, add_learners, promote, demote or remove: %v", err)
	}
	return change, nil
}

func (a api) transfer(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if err := a.TransferLeadership(ctx, service.ID(r.PathValue("id"))); err != nil {
		return err
	}
	return a.status(ctx, w, r)
}

// backup streams. After a failure it breaks the connection, so that no client takes a part for the whole.
func (a api) backup(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if err := a.checkQuorumUnlessTimed(ctx, r); err != nil && !errors.Is(err, service.ErrFenced) {
		return err
	}
	response := &backupResponse{ResponseWriter: w}
	response.deadline, _ = ctx.Deadline()
	_, err := a.Backup(ctx, response)
	if err != nil && response.begun {
		panic(http.ErrAbortHandler)
	}
	return err
}

var _ host.BackupWriter = (*backupResponse)(nil)

// backupResponse is a host.BackupWriter.
type backupResponse struct {
	http.ResponseWriter
	deadline time.Time // for a client that stops reading
	begun    bool
}

func (w *backupResponse) BeginBackup(b host.Backup) {
	w.begun = true
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(w.deadline) // not every writer has one
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Backup-Term", fmt.Sprint(b.LastTerm))
	w.Header().Set("Backup-Index", fmt.Sprint(b.LastIndex))
}

func (w *backupResponse) SetBackupSize(bytes uint64) {
	w.Header().Set("Content-Length", fmt.Sprint(bytes))
}

// health succeeds if this member can serve a linearizable read, and has not diverged.
func (a api) health(ctx context.Context, w http.ResponseWriter, _ *http.Request) error {
	status, err := service.Read(ctx, a.Replica, a.Status)
	for _, m := range status.Members {
		if m.ID == status.Self && m.Error != "" {
			err = errors.New(m.Error)
		}
	}
	code, body := http.StatusOK, struct {
		Healthy  bool     `json:"healthy"`
		Error    string   `json:"error,omitempty"`
		Warnings []string `json:"warnings,omitempty"`
	}{Healthy: err == nil, Warnings: status.Warnings}
	if err != nil {
		code, body.Error = http.StatusServiceUnavailable, err.Error()
	}
	reply(w, code, body)
	return nil
}

func (a api) fence(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	status, err := stm.Query(ctx, a.Status)
	if err != nil {
		return err
	}
	if r.Form.Get("cluster") != status.Cluster {
		return invalid("fencing ends the cluster for good; confirm it with ?cluster=%s", status.Cluster)
	}
	if err := a.Fence(ctx); err != nil {
		return err
	}
	return a.status(ctx, w, r)
}

// checkQuorumUnlessTimed lets a client that gave a timeout wait that long, as a slow cluster may need.
func (a api) checkQuorumUnlessTimed(ctx context.Context, r *http.Request) error {
	if r.Form.Get("timeout") != "" {
		return nil
	}
	return a.checkQuorum(ctx)
}
