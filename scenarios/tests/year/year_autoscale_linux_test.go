package year

import "math/rand/v2"

// busyImage keeps a core busy in each task, so that an autoscaled job grows to its maximum.
const busyImage = "busy:1"

const runAutoscaled = "orch run --name elastic --autoscale max=3,cpu=0.5 " + busyImage

// drawAutoscaling gives every sixth year an autoscaled service, which the other steps then stop,
// roll back and remove like any job. It has its own random numbers.
func (y *year) drawAutoscaling(step uint64) {
	if y.seed%6 != 3 || step%6 != 2 {
		return
	}

	d := y.dice(rand.New(rand.NewPCG(y.seed, 1<<44+step)))
	if d.job("elastic").Name == "" {
		y.play(runAutoscaled + "\nwait 45s")
		return
	}
	y.play(d.of("orch scale elastic=2", "orch update elastic -e K=1", "orch update elastic --image bad",
		"orch update elastic --autoscale off", "orch update elastic --autoscale max=4,cpu=0.5"))
}
