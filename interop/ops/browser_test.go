//go:build linux

package ops

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-rod/rod"
	"github.com/go-rod/rod/lib/input"
	"github.com/go-rod/rod/lib/proto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type tab struct {
	*rod.Page
	t        *testing.T
	watchdog *time.Timer // ends a test that hangs; each text that the page shows starts it anew
}

// open shows a dashboard in headless Chromium. The test fails on a script error, and on anything
// that the page's content security policy has had to block, such as an outside request.
func open(t *testing.T, url string) tab {
	flags := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=profile", "--remote-debugging-port=0",
		"--disable-renderer-backgrounding", // its lower priority would starve the page on a busy machine
	}
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox")
	}
	control := start(t, "chromium", flags...).printed(t, `(ws://\S+)\s`)
	browser := rod.New().ControlURL(control).WithPanic(func(err any) { t.Fatal(err) }).MustConnect()
	page, cancel := browser.MustPage().WithCancel()
	watchdog := time.AfterFunc(2*timeout, cancel)
	t.Cleanup(func() { watchdog.Stop() })
	page.MustSetViewport(1366, 768, 1, false)
	page.MustEvalOnNewDocument(`window.problems = [];
		for (const kind of ["error", "unhandledrejection", "securitypolicyviolation"])
			addEventListener(kind, (e) => problems.push(kind + ": " + (e.message ?? e.reason?.stack ?? e.blockedURI)));`)
	t.Cleanup(func() { assert.Empty(t, page.MustEval(`() => problems.join()`).Str()) })
	return tab{page.MustNavigate(url), t, watchdog}
}

// shows waits until the text of the selected elements matches a pattern.
func (p tab) shows(selector, pattern string) {
	p.t.Helper()
	eventually(p.t, func(c *assert.CollectT) {
		text, err := p.Eval(`(s) => [...document.querySelectorAll(s)].map((e) => e.textContent).join("|")`, selector)
		require.NoError(c, err)
		require.Regexp(c, pattern, text.Value.Str(), selector)
	})
	p.watchdog.Reset(2 * timeout)
}

// The tests use only the keyboard, so that all they reach can be reached without a mouse.

// click presses Enter on an element. It tries again if a refresh replaces that element before the key
// arrives, as when a table gains a column.
func (p tab) click(selector string) {
	p.t.Helper()
	eventually(p.t, func(c *assert.CollectT) {
		focused, err := p.Eval(`(s) => {
			window.hit = false;
			window.onkeydown = (e) => { window.hit = e.target.matches(s); };
			document.querySelector(s)?.focus();
			return document.activeElement.matches(s);
		}`, selector)
		require.NoError(c, err)
		require.True(c, focused.Value.Bool(), "%s has no focus", selector)
		require.NoError(c, p.Keyboard.Type(input.Enter))
		hit, err := p.Eval(`() => window.hit`)
		require.NoError(c, err)
		require.True(c, hit.Value.Bool(), "the key has missed %s", selector)
	})
}

func (p tab) press(label string)         { p.click(fmt.Sprintf("[aria-label=%q]", label)) }
func (p tab) fill(selector, text string) { p.MustElement(selector).MustSelectAllText().MustInput(text) }

// follow opens the link with a text, and waits until the address has taken effect.
func (p tab) follow(text string) {
	p.MustEval(`() => { window.moved = new Promise((resolve) => addEventListener("hashchange", () => resolve(), { once: true })); }`)
	p.MustElementR("a", "^"+text+"$").MustType(input.Enter)
	p.MustEval(`() => moved`)
}

func (p tab) search(text string) {
	p.fill("#query", text)
	p.Keyboard.MustType(input.Enter)
}

// screenshot checks that the page fits a phone and a laptop. It writes pictures of both to the
// directory that SYNOD_SCREENSHOTS names, if that is set.
func (p tab) screenshot(name string) {
	p.t.Helper()
	for _, width := range []int{390, 1366} {
		p.MustSetViewport(width, 768, 1, false)
		p.MustEval(`() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))`)
		require.LessOrEqual(p.t, p.MustEval(`() => document.documentElement.scrollWidth`).Int(), width, name)
		if dir := os.Getenv("SYNOD_SCREENSHOTS"); dir != "" {
			p.MustScreenshotFullPage(filepath.Join(dir, fmt.Sprint(name, "-", width, ".png")))
			p.colorScheme("dark")
			p.MustScreenshotFullPage(filepath.Join(dir, fmt.Sprint(name, "-", width, "-dark.png")))
			p.colorScheme("light")
		}
	}
}

func (p tab) colorScheme(name string) {
	features := []*proto.EmulationMediaFeature{{Name: "prefers-color-scheme", Value: name}}
	require.NoError(p.t, proto.EmulationSetEmulatedMedia{Features: features}.Call(p))
}
