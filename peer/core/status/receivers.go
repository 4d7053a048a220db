package status

import "github.com/exitae337/orchestergo/api"

// ReceiverNotFound returns the error that there is no receiver of that name. It repeats only a valid name, since what was given
// in its place may be the URL.
func ReceiverNotFound(name string) error {
	e := api.Errorf(api.ReceiverNotFound, "that is not the name of a receiver")
	if api.ValidReceiverName(name) {
		e = api.Errorf(api.ReceiverNotFound, "no receiver is named %q", name)
	}
	return e.WithHint("orch notify ls lists them")
}
