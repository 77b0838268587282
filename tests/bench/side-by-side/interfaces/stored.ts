/** The entry that all reads of this family expect. */
export const key = "bench";
export const value = "hello";
