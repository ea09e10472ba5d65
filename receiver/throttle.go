package receiver

// Throttle is the rate that back-pressure allows one lane. All receivers of the lane share it.
type Throttle struct{}
