package service

import (
	"fmt"
	"io"
	"testing"
	"time"
)

// crowdedCluster returns members, and a function by which other files leave a percentage of their disks.
func (w *world) crowdedCluster() ([]*testMember, func(percent uint64, members ...*testMember)) {
	stores := map[ID]*crowded{}
	w.capacity = 1000 * blobBytes
	w.program = crowdedProgram(stores, jobs1(atVersion(0)))
	return w.cluster(), func(percent uint64, members ...*testMember) {
		for _, m := range members {
			stores[m.id].files = uint64(w.capacity) / 100 * (100 - percent)
		}
		w.sleep(5 * time.Second)
	}
}

func TestFullMemberStepsAside(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members, leave := w.crowdedCluster()
		client := clientOf[job1](members...)
		for _, percent := range []uint64{8, 3, 1} {
			leave(percent, members[0])
			send(w, client, job1{})
			w.True(w.byzantine() || members[1].status().Leader != members[0].id)
			w.Contains(fmt.Sprint(members[1].status().Warnings), string(members[0].id))
		}
	})
}

func TestFullQuorumReadsAndAnswersRepeatedKeys(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members, leave := w.crowdedCluster()
		client, job := clientOf[job1](members...), job1{Name: "paid", TTL: 1}
		first, err := client.ProposeOnce(w.ctx, "used", job)
		w.NoError(err)
		leave(2, members[1:]...)
		w.expectValue("paid", "{paid 1}", members...)
		w.NoError(second(members[1].Backup(w.ctx, io.Discard)))

		again, err := client.ProposeOnce(w.ctx, "used", job)
		w.NoError(err)
		w.Equal(first, again)
		w.ErrorIs(second(client.ProposeOnce(w.ctx, "used", job1{})), ErrKeyReused)
		_, err = client.ProposeOnce(w.ctx, "unused", job)
		w.ErrorIs(err, ErrNoSpace)
		w.NotErrorIs(err, ErrUncertain)
	})
}
