package loop

import "context"

// Watch runs only the watchdog of a node.
func (p *Loop) Watch(ctx context.Context) error { return p.watchdog(ctx) }

// Turned tells the watchdog that the loop has run once.
func (p *Loop) Turned() { p.turns.Add(1) }
