//! The schemas that another one uses. A registry calls them references.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// A schema that another one refers to. In a list, its own imports come before it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Import {
    /// The name that the other schema uses: Avro's full name, Protobuf's import, or a `$ref`.
    pub name: String,
    pub text: String,
    /// The indexes in the list of those that mean this schema by that name. The length of the list stands
    /// for the importing schema itself. This tells two imports with one name apart.
    pub importers: Vec<usize>,
}

impl Import {
    pub fn new(name: impl Into<String>, text: impl Into<String>) -> Import {
        Import { name: name.into(), text: text.into(), importers: Vec::new() }
    }
}

/// What a text offers to other schemas, and what it needs of them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Interface {
    /// The full names of Avro's outermost types, or the `$id` of a JSON Schema.
    pub names: Vec<String>,
    /// The same for the types and schemas that are defined within these.
    pub inner_names: Vec<String>,
    pub needs: Vec<Need>,
}

/// An import that a text refers to directly.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Need {
    /// The name that its reference must have.
    pub name: String,
    /// The name that the import declares. It differs for a `$ref` that is relative to an `$id`.
    pub address: String,
}

impl Need {
    pub(crate) fn named(name: String) -> Need {
        Need { address: name.clone(), name }
    }
}

/// A name in a schema, and where the import of that name is: in a file, or in a version of a subject.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Link<T> {
    pub name: String,
    pub target: T,
}

/// A step of the walk. It has a stack of its own, because references can form a long chain.
enum Step<T> {
    Visit(Link<T>),
    /// The imports of this schema have been visited, so it comes next.
    Emit {
        link: Link<T>,
        text: String,
        links: Vec<Link<T>>,
    },
}

/// Lists all that a schema with these links imports, directly or not. `read` is asked once for each link,
/// and returns the text and the links of its target.
pub fn collect_imports<T: Ord + Clone, E>(
    own_links: Vec<Link<T>>,
    mut read: impl FnMut(&Link<T>) -> Result<(String, Vec<Link<T>>), E>,
) -> Result<Vec<Import>, E> {
    let mut imports = Vec::new();
    let mut links_of_imports = Vec::new();
    let mut indexes = BTreeMap::new();
    let mut visited = BTreeSet::new();
    let mut stack = Vec::from_iter(own_links.iter().rev().cloned().map(Step::Visit));
    while let Some(step) = stack.pop() {
        match step {
            Step::Visit(link) if visited.insert(link.clone()) => {
                let (text, links) = read(&link)?;
                stack.push(Step::Emit { link, text, links: links.clone() });
                stack.extend(links.into_iter().rev().map(Step::Visit));
            }
            Step::Visit(_) => {}
            Step::Emit { link, text, links } => {
                imports.push(Import::new(&link.name, text));
                links_of_imports.push(links);
                indexes.insert(link, imports.len() - 1);
            }
        }
    }
    for (importer, links) in links_of_imports.iter().chain([&own_links]).enumerate() {
        for link in links {
            imports[indexes[link]].importers.push(importer);
        }
    }
    Ok(imports)
}
