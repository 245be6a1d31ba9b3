package stm

import "github.com/synodkit/synod/internal/seam"

// noteSite remembers the program's current line for the reports of a recording simulation.
func (c *core) noteSite(event string) {
	if seam.SitesWanted() && c.site() == "" && seam.OnTask() {
		site := event + seam.Site()
		c.more().site.Store(&site)
	}
}

func (c *core) site() string {
	if x := c.extra.Load(); x != nil {
		if s := x.site.Load(); s != nil {
			return *s
		}
	}
	return ""
}

// EachSite implements seam.Sites.
func (l *labels) EachSite(f func(id uint32, site string)) {
	for i := range l.rs {
		(*varLabels)(l.rs[i].c).EachSite(f)
	}
	for i := range l.ws {
		(*varLabels)(l.ws[i].c).EachSite(f)
	}
}

// EachSite implements seam.Sites.
func (l *waitLabels) EachSite(f func(id uint32, site string)) {
	for i := range l.nodes {
		(*varLabels)(l.nodes[i].c).EachSite(f)
	}
}

// varLabels is one Var as the seam's Labels.
type varLabels core

// Each implements seam.Labels.
func (l *varLabels) Each(f func(id uint32, label string)) {
	f(uint32(l.owner.Load()), (*core)(l).name())
}

// EachSite implements seam.Sites.
func (l *varLabels) EachSite(f func(id uint32, site string)) {
	f(uint32(l.owner.Load()), (*core)(l).site())
}
