/** This example is a test itself. */
import "../../examples/simulator/counter.test.ts";
