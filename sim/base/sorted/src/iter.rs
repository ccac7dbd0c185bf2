//! Iterators over maps and sets.
//!
//! They take slices apart with patterns, which instantiate nothing of the standard library.
#![expect(
    clippy::comparison_to_empty,
    clippy::question_mark,
    reason = "their forms would instantiate functions"
)]

use std::mem::take;

/// The items of some chunks: the rest of one, whole ones, and the start of another.
pub struct Cursor<'a, T> {
    pub(crate) front: &'a [T],
    pub(crate) middle: &'a [Vec<T>],
    pub(crate) back: &'a [T],
}

impl<T> Clone for Cursor<'_, T> {
    fn clone(&self) -> Self {
        Cursor { ..*self }
    }
}

impl<'a, T> Iterator for Cursor<'a, T> {
    type Item = &'a T;

    #[inline]
    fn next(&mut self) -> Option<&'a T> {
        if let [] = self.front {
            if let [chunk, rest @ ..] = self.middle {
                (self.front, self.middle) = (chunk.as_slice(), rest);
            } else {
                (self.front, self.back) = (self.back, &[]);
            }
        }

        let [item, rest @ ..] = self.front else { return None };
        self.front = rest;
        Some(item)
    }

    fn last(mut self) -> Option<&'a T> {
        self.next_back()
    }
}

impl<'a, T> DoubleEndedIterator for Cursor<'a, T> {
    #[inline]
    fn next_back(&mut self) -> Option<&'a T> {
        if let [] = self.back {
            if let [rest @ .., chunk] = self.middle {
                (self.back, self.middle) = (chunk.as_slice(), rest);
            } else {
                (self.back, self.front) = (self.front, &[]);
            }
        }

        let [rest @ .., item] = self.back else { return None };
        self.back = rest;
        Some(item)
    }
}

/// Like [`Cursor`], for changing the items.
pub(crate) struct CursorMut<'a, T> {
    pub front: &'a mut [T],
    pub middle: &'a mut [Vec<T>],
    pub back: &'a mut [T],
}

impl<'a, T> CursorMut<'a, T> {
    #[inline]
    fn next(&mut self) -> Option<&'a mut T> {
        if let [] = self.front {
            if let [chunk, rest @ ..] = take(&mut self.middle) {
                (self.front, self.middle) = (chunk.as_mut_slice(), rest);
            } else {
                self.front = take(&mut self.back);
            }
        }

        let [item, rest @ ..] = take(&mut self.front) else { return None };
        self.front = rest;
        Some(item)
    }

    #[inline]
    fn next_back(&mut self) -> Option<&'a mut T> {
        if let [] = self.back {
            if let [rest @ .., chunk] = take(&mut self.middle) {
                (self.back, self.middle) = (chunk.as_mut_slice(), rest);
            } else {
                self.back = take(&mut self.front);
            }
        }

        let [rest @ .., item] = take(&mut self.back) else { return None };
        self.back = rest;
        Some(item)
    }
}

/// Declares an iterator that shows a part of each item of a cursor. With `counted`, it knows its length.
macro_rules! view {
    ($name:ident<$($param:ident),+> of $cursor:ty, |$item:pat_param| -> $output:ty { $shown:expr } $(, counted $left:ident)?) => {
        pub struct $name<'a, $($param),+> {
            pub(crate) cursor: $cursor,
            $(pub(crate) $left: usize,)?
        }

        impl<'a, $($param),+> Iterator for $name<'a, $($param),+> {
            type Item = $output;

            #[inline]
            fn next(&mut self) -> Option<$output> {
                let Some($item) = self.cursor.next() else { return None };
                $(self.$left -= 1;)?
                Some($shown)
            }

            fn last(mut self) -> Option<$output> {
                self.next_back()
            }

            $(fn size_hint(&self) -> (usize, Option<usize>) {
                (self.$left, Some(self.$left))
            })?
        }

        impl<'a, $($param),+> DoubleEndedIterator for $name<'a, $($param),+> {
            #[inline]
            fn next_back(&mut self) -> Option<$output> {
                let Some($item) = self.cursor.next_back() else { return None };
                $(self.$left -= 1;)?
                Some($shown)
            }
        }
    };
}

view!(Iter<K, V> of Cursor<'a, (K, V)>, |(key, value)| -> (&'a K, &'a V) { (key, value) }, counted left);
view!(Keys<K, V> of Cursor<'a, (K, V)>, |(key, _)| -> &'a K { key }, counted left);
view!(Values<K, V> of Cursor<'a, (K, V)>, |(_, value)| -> &'a V { value }, counted left);
view!(Range<K, V> of Cursor<'a, (K, V)>, |(key, value)| -> (&'a K, &'a V) { (key, value) });
view!(ValuesMut<K, V> of CursorMut<'a, (K, V)>, |(_, value)| -> &'a mut V { value });
view!(RangeMut<K, V> of CursorMut<'a, (K, V)>, |(key, value)| -> (&'a K, &'a mut V) { (&*key, value) });
view!(Members<T> of Cursor<'a, T>, |item| -> &'a T { item }, counted left);

impl<K, V> Clone for Range<'_, K, V> {
    fn clone(&self) -> Self {
        Range { cursor: self.cursor.clone() }
    }
}

macro_rules! exact_and_clone {
    ($($name:ident<$($param:ident),+>),+) => {$(
        impl<$($param),+> ExactSizeIterator for $name<'_, $($param),+> {}

        impl<$($param),+> Clone for $name<'_, $($param),+> {
            fn clone(&self) -> Self {
                $name { cursor: self.cursor.clone(), left: self.left }
            }
        }
    )+};
}

exact_and_clone!(Iter<K, V>, Keys<K, V>, Values<K, V>, Members<T>);
