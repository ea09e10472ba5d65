// Package recoverytest contains the model-based test of recovery. It randomly generates scenarios
// with sinks, failures, backfills, detached sinks, erasures and expiry. In each scenario it follows the
// advice that the program prints, and then compares every destination with a model.
//
// FOREBAY_SEEDS sets the number of seeds to run, and FOREBAY_FIRST_SEED sets the first seed.
package recoverytest
