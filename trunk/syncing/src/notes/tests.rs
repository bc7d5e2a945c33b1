//! Tests of the parts without IO.
