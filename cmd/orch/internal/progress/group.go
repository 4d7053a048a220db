package progress

// maxRedrawn is the largest number of jobs whose progress is redrawn in place on a terminal. With more, each gets one line when it runs.
const maxRedrawn = 20

// A Group has what the concurrent waits of a command share. Each of several jobs gets a single line.
type Group struct {
	Screen *Screen
	Redraw bool // Screen has a status line for each job

	waiter  Waiter
	isAlone bool // the command is about one job
	feed    Feed
}

// NewGroup returns a group for the named jobs, whose waits have the settings of w.
func NewGroup(w *Waiter, names []string) *Group {
	g := &Group{Screen: NewScreen(w.Stderr, names...), Redraw: w.Redraw && len(names) <= maxRedrawn, waiter: *w, isAlone: len(names) == 1}
	if g.isAlone {
		g.feed.job = names[0]
	}
	return g
}

// Job returns the wait for one of the group's jobs.
func (g *Group) Job(name string) *Job {
	w := g.waiter
	w.Stderr, w.Redraw = g.Screen, g.Redraw
	return &Job{Waiter: &w, Name: name, Short: !g.isAlone, Screen: g.Screen, Feed: &g.feed}
}
