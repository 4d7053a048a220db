package requests

import "context"

// Leave begins to leave the cluster. The node gives up its tasks, and Run returns ErrLeft once the
// last has gone elsewhere. With force it stops them, and does not wait until they run elsewhere.
func (p *Requests) Leave(ctx context.Context, force bool) error {
	p.Lock()
	defer p.Unlock()
	if err := p.Core.Leave(force); err != nil {
		return err
	}
	p.Log.WithField("force", force).Info("leaving the cluster")
	p.Wake()
	return nil
}
