package record

// AllowsFailover reports whether another node could take over without the home. That takes at least three voters.
func (g *Quorum) AllowsFailover() bool { return len(g.Voters) > 2 || len(g.OldVoters) > 2 }

// OpensFailover reports whether a takeover becomes possible as soon as the earlier voters no longer count.
func (g *Quorum) OpensFailover() bool {
	return g.AllowsFailover() && g.OldVoters != nil && len(g.OldVoters) <= 2
}

// Fences reports whether the tasks of a home end by themselves when it is cut off. G may be nil.
func (g *Quorum) Fences() bool { return g != nil && len(g.Voters) > 2 && !g.OpensFailover() }
