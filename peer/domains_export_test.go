package peer

import "github.com/exitae337/orchestergo/peer/core/domains"

// NoteSites tells the certifier which sites there are. Otherwise the loop does that along with the mesh, which virtual time lacks.
func (p *Peer) NoteSites() {
	w := p.state.View()
	p.certifier.Set(w, domains.Sites(w))
}
