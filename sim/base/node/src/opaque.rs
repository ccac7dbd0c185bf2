//! A box that keeps the code of a large type out of the crates that only hold it.

use std::mem::ManuallyDrop;
use std::ops::{Deref, DerefMut};

/// A boxed value whose `Clone` and drop are compiled once, where [`Opaque::new`] is called.
///
/// With a plain `Box`, each crate that clones or drops the value compiles that for every type inside it. For a broker
/// that is several hundred functions.
pub struct Opaque<T> {
    /// `None` only while it is dropped. `ManuallyDrop` keeps the compiler from generating the drop of `T`.
    value: ManuallyDrop<Option<Box<T>>>,
    clone: fn(&T) -> Box<T>,
    drop: fn(&mut Option<Box<T>>),
}

impl<T: Clone> Opaque<T> {
    /// Moves `value` to the heap.
    pub fn new(value: T) -> Opaque<T> {
        Opaque {
            value: ManuallyDrop::new(Some(Box::new(value))),
            clone: |value| Box::new(value.clone()),
            drop: |value| *value = None,
        }
    }
}

impl<T> Deref for Opaque<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.value.as_deref().expect("it has not been dropped")
    }
}

impl<T> DerefMut for Opaque<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.value.as_deref_mut().expect("it has not been dropped")
    }
}

impl<T> Clone for Opaque<T> {
    fn clone(&self) -> Opaque<T> {
        Opaque { value: ManuallyDrop::new(Some((self.clone)(self))), ..*self }
    }
}

impl<T> Drop for Opaque<T> {
    fn drop(&mut self) {
        (self.drop)(&mut self.value);
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;

    #[test]
    fn a_clone_has_its_own_value_and_each_is_dropped() {
        let witness = Rc::new(());
        let first = Opaque::new(vec![witness.clone()]);
        let mut second = first.clone();
        second.push(witness.clone());
        assert_eq!((first.len(), second.len(), Rc::strong_count(&witness)), (1, 2, 4));

        drop((first, second));
        assert_eq!(Rc::strong_count(&witness), 1);
    }
}
