package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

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
	if err := a.checkQuorumUnlessTimed(ctx, r); err != nil {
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
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(body, []byte("\ufeff"))))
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

// backup goes through a file, so that the status and the headers describe a complete backup.
func (a api) backup(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	if err := a.checkQuorumUnlessTimed(ctx, r); err != nil && !errors.Is(err, service.ErrFenced) {
		return err
	}
	file, err := os.CreateTemp(a.dir, ".backup-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	backup, err := a.Backup(ctx, file)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Backup-Term", fmt.Sprint(backup.Term))
	w.Header().Set("Backup-Index", fmt.Sprint(backup.Index))
	r.Header.Del("Range") // each request gets another backup
	http.ServeContent(w, r, "", time.Time{}, file)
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
