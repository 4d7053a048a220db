package reason

const RunsClockWrong Code = "its tasks run at most once, and only node %s may begin the next run, whose clock is wrong: set that clock right"
