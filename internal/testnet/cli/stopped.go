package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

// A process in a virtual machine, such as a container of Docker Desktop, holds locks that the host does not see.
// A store that is opened twice loses writes, so the functions in this file look for other signs of a running node.

const (
	// silenceMax is the time within which a running node changes its store. It does so every two seconds.
	silenceMax = 6 * time.Second
	// answerMax is the time within which a node that is not paused tells its status.
	answerMax = 3 * time.Second
)

// checkStopped returns folder.ErrInUse if a node that may be running in a container writes to one of the places.
// It leaves visible locks to the caller. It does not delay a start after a crash, unless Compose runs the node.
func checkStopped(ctx context.Context, places ...folder.Place) error {
	return watchStores(ctx, places, func(string) time.Duration { return 0 })
}

// checkStoppedThoroughly is checkStopped for a command that destroys data. It also watches each store that was written lately.
func checkStoppedThoroughly(ctx context.Context, places ...folder.Place) error {
	return watchStores(ctx, places, func(dir string) time.Duration {
		return min(silenceMax, silenceMax-env.Since(ctx, folder.LastWritten(dir)))
	})
}

// watchStores watches a store for silenceMax if its node gives a sign of life, and otherwise for atLeast.
// A sign proves nothing, since the place may be a copy of the node that answers.
func watchStores(ctx context.Context, places []folder.Place, atLeast func(dir string) time.Duration) error {
	var dirs []string
	var wait time.Duration
	for _, at := range places {
		dir := cmp.Or(at.Data, at.Home)
		if !folder.IsOpenWithoutLock(dir) {
			continue
		}
		suspected, err := mayRun(ctx, at)
		if err != nil {
			return err
		}
		dirs = append(dirs, dir)
		wait = max(wait, atLeast(dir))
		if suspected {
			wait = silenceMax
		}
	}
	return folder.CheckUnwritten(ctx, wait, dirs)
}

// mayRun reports whether Compose runs a node, or something answers at its last address. It returns
// folder.ErrInUse for a container that is paused, which writes nothing now but will later.
func mayRun(ctx context.Context, at folder.Place) (bool, error) {
	config, _ := home.ReadConfig(at.Home) // the command reports a missing one
	url, composed := composeURL(home.Node{Dir: at.Home, Config: config})
	if !composed {
		last := folder.LastEndpoints(at.Home).URL
		return last != "" && askStatus(ctx, last) == nil, nil
	}
	if url != "" && errors.Is(askStatus(ctx, url), context.DeadlineExceeded) {
		return true, fmt.Errorf("%s may be %w: %s takes connections but does not answer, as a paused container does; stop that container",
			at.Home, folder.ErrInUse, url)
	}
	return true, nil
}

func askStatus(ctx context.Context, url string) error {
	ctx, cancel := env.WithTimeout(ctx, answerMax)
	defer cancel()
	return withNode(url, func(c *api.Client) error {
		_, err := c.Status(ctx)
		return err
	})
}

// composeURL reports whether a Compose file runs a node, and returns where it publishes the node on the host, if it does.
// The node's folder holds only the address inside its container.
func composeURL(n home.Node) (url string, composed bool) {
	d, _ := readDeployment(filepath.Join(n.Dir, "..")) // it is only a hint
	if d == nil || d.Target != Compose {
		return "", false
	}
	port, composed := d.ports[n.Config.Name]
	if port == 0 {
		return "", composed
	}
	return fmt.Sprint("http://127.0.0.1:", port), true
}

// publishedURL returns where Compose publishes a node on the host, or "" if it does not answer there.
func publishedURL(ctx context.Context, n home.Node) string {
	url, _ := composeURL(n)
	if url == "" || withNode(url, func(c *api.Client) error { return sameNode(ctx, c, n) }) != nil {
		return ""
	}
	return url
}

func placesOf(folders []string) (places []folder.Place) {
	for _, dir := range folders {
		places = append(places, folder.Place{Home: dir})
	}
	return places
}
