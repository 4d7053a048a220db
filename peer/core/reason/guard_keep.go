package reason

// NoMembers begins the reason of an attempt that waits until its node reaches enough other members.
const NoMembers = "waits until it reaches enough other machines: "
