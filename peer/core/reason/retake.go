package reason

const RanAllAlong Code = "it ran all along, so its replacement on %s stops"
