//! Numbers of each record of a segment, wherever the segment lies.

use tantivy::DocId;

/// None, one or several numbers of each record.
pub enum Column {
    /// In a file of tantivy's.
    Stored(tantivy::columnar::Column<u64>),
    /// Of the young segment: where those of each record begin, with where the last ones end, and all of them.
    Young(Vec<u32>, Vec<u64>),
}

impl Column {
    /// Of the numbers of each record, in the records' order.
    pub fn young(records: impl Iterator<Item = impl IntoIterator<Item = u64>>) -> Self {
        let (mut begins, mut numbers) = (vec![0], Vec::new());
        for of_record in records {
            numbers.extend(of_record);
            begins.push(numbers.len() as u32);
        }
        Self::Young(begins, numbers)
    }

    /// The first of a record.
    pub fn first(&self, record: DocId) -> Option<u64> {
        match self {
            Self::Stored(column) => column.first(record),
            Self::Young(..) => self.all(record).next(),
        }
    }

    /// All of a record.
    pub fn all(&self, record: DocId) -> impl Iterator<Item = u64> {
        let (stored, young) = match self {
            Self::Stored(column) => (Some(column.values_for_doc(record)), &[][..]),
            Self::Young(begins, numbers) => {
                (None, &numbers[begins[record as usize] as usize..begins[record as usize + 1] as usize])
            }
        };
        stored.into_iter().flatten().chain(young.iter().copied())
    }
}
