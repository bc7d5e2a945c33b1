//! Every operation by every role, delivered without the local check.
