package year

import "testing"

func TestLikeNeedsACommandOnLiveData(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name a -v va:/va a:1")
		y.do("orch run --name b -v $SRV/files:/files b:1")
		y.do("orch run --like a").want(125, "a second instance of job a would write to volume va")
		y.do("orch run --like b -d").want(2, "a second instance")
		y.do("orch run --like a -v va:/va:ro").want(0)
		y.do("orch run --like b -- sleep 3").want(0)
	})
}
