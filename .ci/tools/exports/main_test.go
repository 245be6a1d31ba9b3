package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestUnread(t *testing.T) {
	const library = `package lamp

type Lamp struct {
	Colour Colour
	bulb   Bulb
}

type Bulb struct{}

type Colour int

const (
	Red Colour = iota
	Green
)

type Event interface{ event() }

type Blown struct{}

func (Blown) event() {}

type Overheated struct{}

func (Overheated) Error() string { return "" }

var ErrOff error

func NewLamp() *Lamp { return nil }

func (*Lamp) Next() Event { return nil }

func Dim(*Lamp) { _ = Bulb{} }
`
	const imports = `import "` + module + `lamp"` + "\n"
	all := []string{"lamp.Blown", "lamp.Bulb", "lamp.Colour", "lamp.Dim", "lamp.Event", "lamp.Green", "lamp.Lamp", "lamp.NewLamp", "lamp.Red"}
	private := []string{"lamp.Bulb"} // only a private field and the body of a function use it

	for _, c := range []struct {
		name, file, text string
		want             []string
	}{
		{"no reader", "README.md", "", all},
		{"a page", "docs/light.md", "Call `lamp.Dim`.", private},
		{"the package's page", "lamp/README.md", "Call `Dim`.", private},
		{"a page about something else", "docs/screen.md", "Call `Dim`.", all},
		{"a line that names the package", "docs/light.md", "| `home/lamp` | `Dim` saves power |", private},
		{"a namesake on a page about the package", "docs/light.md", "A `lamp` shines.\nA screen has `Dim`.", all},
		{"a namesake in another package", "lamp/README.md", "Call `screen.Dim`.", all},
		{"a namesake that is a method", "docs/light.md", "Unlike a `lamp`, it has `Screen.Dim`.", all},
		{"prose", "docs/light.md", "Dim the lamp.", all},
		{"the changelog", "CHANGELOG.md", "Added `lamp.Dim`.", all},
		{"another package", "internal/room/room.go", "package room\n" + imports + "var _ = lamp.Dim", private},
		{"another package's test", "room/room_test.go", "package room\n" + imports + "func TestRoom() { lamp.Dim(nil) }", all},
		{"a test that readers copy", "examples/room/room_test.go", "package room\n" + imports + "func TestRoom() { lamp.Dim(nil) }", private},
		{"its own test", "lamp/lamp_test.go", "package lamp\nfunc TestDim() { Dim(nil) }", all},
		{"an Example", "lamp/lamp_test.go", "package lamp_test\n" + imports + "func Example() { lamp.Dim(nil) }", private},
		{"an Example's helper", "lamp/lamp_test.go", "package lamp\nfunc Example() { dusk() }\nfunc dusk() { Dim(nil) }", private},
		{"a type alone", "docs/light.md", "A `lamp.Lamp` shines.", []string{"lamp.Bulb", "lamp.Dim"}},
	} {
		got, err := unread(fstest.MapFS{"lamp/lamp.go": {Data: []byte(library)}, c.file: {Data: []byte(c.text)}})
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v, want %v", c.name, got, err, c.want)
		}
	}
}

// Constants go with their type, but not with a predeclared one, which any signature may mention.
func TestConstantOfAPredeclaredType(t *testing.T) {
	got, err := unread(fstest.MapFS{
		"lamp/lamp.go":   {Data: []byte("package lamp\nconst Watts int = 60\nfunc Dim(percent int) {}")},
		"lamp/README.md": {Data: []byte("Call `Dim`.")},
	})
	if want := []string{"lamp.Watts"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
